// SPDX-License-Identifier: Apache-2.0

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "server/config/flag_value.h"

namespace server {
namespace {

// Reads TLS1.2 or TLS1.3. Empty: the newest.
FlagValue SetVersion(int TlsLimits::* field) {
  return {FlagKind::kText, [field](const std::string& value, Config* config) -> absl::Status {
            const int version = value == "TLS1.2" ? 0x0303 : value == "TLS1.3" ? 0x0304 : 0;
            if (version == 0 && !value.empty()) {
              return absl::InvalidArgumentError(absl::StrCat(
                  "unexpected TLS version \"", value, "\" (must be one of: TLS1.2, TLS1.3)"));
            }
            config->tls_limits.*field = version;
            return absl::OkStatus();
          }};
}

// etcd takes the ChaCha20 suites also without the hash at the end of their registered names.
FlagValue SetSuites() {
  return {FlagKind::kTexts, [](const std::string& value, Config* config) {
            config->tls_limits.cipher_suites =
                absl::StrSplit(value, absl::ByAnyChar(", \t\r\n"), absl::SkipEmpty());
            for (std::string& suite : config->tls_limits.cipher_suites) {
              if (absl::EndsWith(suite, "_CHACHA20_POLY1305")) suite += "_SHA256";
            }
            return absl::OkStatus();
          }};
}

FlagValue SetAuditRotation() {
  return {FlagKind::kText, [](const std::string& value, Config* config) -> absl::Status {
            if (value.empty()) return absl::OkStatus();
            ASSIGN_OR_RETURN(config->audit_log_rotation, ParseLogRotation(value));
            return absl::OkStatus();
          }};
}

// The flags that exist for clients and for members. `side` is "client" or "peer", and `others` says
// whose connections they are for.
template <typename Tls>
std::vector<Flag> FlagsOfSide(Tls Config::* tls, const std::string& side,
                              const std::string& others) {
  const std::string kGroup = "TLS";
  const std::string prefix = side == "peer" ? "peer-" : "";
  return {
      {prefix + "cert-file", kGroup, "path", "none",
       absl::StrCat("The certificate for connections of ", others,
                    ": PEM, the whole chain, leaf first."),
       SetText({tls, &TlsSettings::cert_file})},
      {prefix + "key-file", kGroup, "path", "none",
       absl::StrCat("The key of --", prefix, "cert-file: PEM, not encrypted."),
       SetText({tls, &TlsSettings::key_file})},
      {prefix + "trusted-ca-file", kGroup, "path", "none",
       absl::StrCat("The CAs that certificates of ", others,
                    " must come from: PEM. With this flag, ", others, " must show a certificate."),
       SetText({tls, &TlsSettings::trusted_ca_file})},
      {prefix + "client-cert-auth", kGroup, "bool", "false",
       absl::StrCat("Demands a certificate from ", others, "."),
       SetBool({tls, &TlsSettings::client_cert_auth})},
      {prefix + "client-cert-file", kGroup, "path", absl::StrCat("--", prefix, "cert-file"),
       "The certificate that this member shows when it opens a connection.",
       SetText({tls, &TlsSettings::client_cert_file})},
      {prefix + "client-key-file", kGroup, "path", absl::StrCat("--", prefix, "key-file"),
       absl::StrCat("The key of --", prefix, "client-cert-file."),
       SetText({tls, &TlsSettings::client_key_file})},
      {side + "-crl-file", kGroup, "path", "none",
       absl::StrCat("Lists of revoked certificates of ", others, " and their CAs: PEM or DER."),
       SetText({tls, &TlsSettings::crl_file})},
      {side + "-cert-allowed-cn", kGroup, "names", "all",
       absl::StrCat("The certificates of ", others, " must have one of these common names."),
       SetAllowList({tls, &TlsSettings::allowed_common_names})},
      {side + "-cert-allowed-hostname", kGroup, "names", "all",
       absl::StrCat("The certificates of ", others, " must be valid for one of these host names."),
       SetAllowList({tls, &TlsSettings::allowed_hostnames})},
      {prefix + "auto-tls", kGroup, "bool", "false",
       absl::StrCat("Generates a certificate for connections of ", others, "."),
       SetBool({tls, &TlsSettings::auto_tls})},
  };
}

// YAML 1.1 and the tools that write it turn `on` and `off` into booleans.
FlagValue SetConsole() {
  return {FlagKind::kText, [](const std::string& value, Config* config) {
            if (value == "on" || value == "read" || value == "off") {
              config->console = value;
              return absl::OkStatus();
            }
            const absl::StatusOr<bool> on = ParseBool(value);
            if (!on.ok()) return absl::InvalidArgumentError("it must be 'on', 'read' or 'off'");
            config->console = *on ? "on" : "off";
            return absl::OkStatus();
          }};
}

FlagValue SetConsoleLabel() {
  return {FlagKind::kText, [](const std::string& value, Config* config) {
            if (value.size() > 64) return absl::InvalidArgumentError("it has more than 64 bytes");
            config->console_label = value;
            return absl::OkStatus();
          }};
}

FlagValue SetConsoleColor() {
  return {
      FlagKind::kText, [](const std::string& value, Config* config) {
        for (const char* color : {"red", "orange", "green", "blue", "purple", "gray"}) {
          if (value != color) continue;
          config->console_color = value;
          return absl::OkStatus();
        }
        return absl::InvalidArgumentError("it must be red, orange, green, blue, purple or gray");
      }};
}

}  // namespace

std::vector<Flag> TlsFlags() {
  const std::string kGroup = "TLS";
  std::vector<Flag> flags = FlagsOfSide(&Config::client_tls, "client", "clients");
  for (Flag& flag : FlagsOfSide(&Config::peer_tls, "peer", "members")) {
    flags.push_back(std::move(flag));
  }
  const std::vector<Flag> common = {
      {"peer-skip-client-san-verification", kGroup, "bool", "false",
       "Accepts a member's certificate also if it is not for a host of its peer URLs, or not for "
       "the address that it calls from.",
       SetBool({&Config::peer_tls, &PeerTls::skip_client_san_verification})},
      {"cipher-suites", kGroup, "names", "those with forward secrecy",
       "The cipher suites for TLS 1.2, with their names in the IANA registry.", SetSuites()},
      {"tls-min-version", kGroup, "TLS1.2|TLS1.3", "TLS1.2", "The oldest version of TLS.",
       SetVersion(&TlsLimits::version_min)},
      {"tls-max-version", kGroup, "TLS1.2|TLS1.3", "the newest", "The newest version of TLS.",
       SetVersion(&TlsLimits::version_max)},
      {"self-signed-cert-validity", kGroup, "years", "1",
       "How long the certificates of --auto-tls and --peer-auto-tls are valid.",
       SetNumber({&Config::tls_limits, &TlsLimits::self_signed_years})},
  };
  flags.insert(flags.end(), common.begin(), common.end());
  return flags;
}

std::vector<Flag> AuthFlags() {
  const std::string kGroup = "Authentication";
  return {
      {"auth-token", kGroup, "simple|jwt,...", "simple",
       "The kind of tokens for users. For JSON web tokens: "
       "jwt,sign-method=METHOD,pub-key=FILE,priv-key=FILE,ttl=5m.",
       SetText(&Config::auth_token)},
      {"auth-token-ttl", kGroup, "seconds", "300",
       "How long an unused simple token is valid. 0: 300.", SetNumber(&Config::auth_token_ttl_s)},
      {"bcrypt-cost", kGroup, "number", "10", "The cost of hashing passwords, from 4 to 31.",
       SetNumber(&Config::bcrypt_cost)},
      {"min-password-length", kGroup, "characters", "0",
       "New passwords must have at least this many characters. 0: no minimum.",
       SetNumber(&Config::min_password_length)},
      {"root-password-file", kGroup, "path", "none",
       "The member turns authentication on before it serves a client, and gives root the password "
       "in this file. It notices when the file changes.",
       SetText(&Config::root_password_file)},
      {"oidc-config-file", kGroup, "path", "none",
       "A YAML file with the OpenID Connect issuers whose tokens are accepted, and the roles of "
       "their groups and subjects.",
       SetText(&Config::oidc_config_file)},
  };
}

std::vector<Flag> AuditFlags() {
  const std::string kGroup = "Audit";
  return {
      {"audit-log", kGroup, "file", "none",
       "Writes one line of JSON for each request: who did what to which keys, and how it ended.",
       SetText(&Config::audit_log)},
      {"audit-log-methods", kGroup, "names", "all but frequent reports",
       "Only methods whose names have one of these parts, such as KV/Put or Auth/.",
       SetTexts(&Config::audit_log_methods)},
      {"audit-log-prefixes", kGroup, "prefixes", "all",
       "Only requests for keys with one of these prefixes, and requests without keys.",
       SetTexts(&Config::audit_log_prefixes)},
      {"audit-log-rotation-config-json", kGroup, "JSON", R"({"maxsize":100,"maxbackups":10})",
       "When a new file is begun, like --log-rotation-config-json.", SetAuditRotation()},
  };
}

std::vector<Flag> HttpFlags() {
  const std::string kGroup = "HTTP";
  return {
      {"listen-client-http-urls", kGroup, "URLs", "--listen-client-urls",
       "The URLs for HTTP without gRPC. With this flag, --listen-client-urls serve gRPC only.",
       SetUrls(&Config::listen_client_http_urls)},
      {"listen-metrics-urls", kGroup, "URLs", "none",
       "Additional URLs for /metrics, /health, /livez and /readyz. They answer before the member "
       "has "
       "joined its cluster.",
       SetUrls(&Config::listen_metrics_urls)},
      {"nacos-listen-urls", kGroup, "URLs", "none",
       "Serves Nacos's clients: HTTP at these URLs, and gRPC on each port + 1000.",
       SetUrls(&Config::nacos_listen_urls)},
      {"nacos-probe-networks", kGroup, "networks", "none",
       "Probes the persistent instances in these networks, such as 10.0.0.0/8. Give it to all "
       "members.",
       SetTexts(&Config::nacos_probe_networks)},
      {"metrics", kGroup, "basic|extensive", "basic",
       "'extensive' adds histograms of the duration of each RPC.", SetText(&Config::metrics)},
      {"enable-grpc-gateway", kGroup, "bool", "true",
       "Serves the API as JSON under /v3/ and /datum/v1/.", SetBool(&Config::enable_grpc_gateway)},
      {"console", kGroup, "on|read|off", "on",
       "Serves the web console under /console/. 'read' hides its means to edit, and 'off' serves "
       "no page. Neither changes what the API allows.",
       SetConsole()},
      {"console-label", kGroup, "text", "",
       "Names the cluster on each page of the console, such as 'production'. Up to 64 bytes.",
       SetConsoleLabel()},
      {"console-color", kGroup, "color", "blue",
       "The color of --console-label: red, orange, green, blue, purple or gray.",
       SetConsoleColor()},
      {"cors", kGroup, "origins", "*", "The origins whose web pages may read answers under /v3/.",
       SetTexts(&Config::cors)},
      {"host-whitelist", kGroup, "hosts", "*",
       "The host names that HTTP requests without TLS may be for.",
       SetTexts(&Config::host_whitelist)},
      {"warning-unary-request-duration", kGroup, "duration", "300ms",
       "Requests that take longer are logged.",
       SetDuration(&Config::warning_unary_request_duration)},
  };
}

}  // namespace server
