// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/advice.h"

#include "absl/strings/match.h"

namespace client {
namespace {

struct Advice {
  absl::string_view error;
  absl::string_view sentence;
};

constexpr char kCheckQuorum[] =
    "More than half of the members must run and reach each other. \"datumctl inspect\" shows "
    "which do.";
constexpr char kCheckIssuer[] =
    "Compare the token with its issuer in the members' --oidc-config-file.";

constexpr Advice kAdvice[] = {
    {"the server expects TLS",
     "Use https:// in --endpoints, and name the server's CA with --cacert."},
    {"the server does not use TLS", "Use http:// in --endpoints."},
    {"the server's certificate is for another host",
     "Use one of the certificate's hosts in --endpoints, or add this one to the certificate."},
    {"the server's certificate is from an unknown CA", "Name the server's CA with --cacert."},
    {"the server demands a client certificate", "Name one with --cert and --key."},
    {"the server refuses the client certificate",
     "The server's log has the reason, in a line with \"rejected connection\"."},
    {"etcdserver: user name is empty",
     "The cluster has authentication. Name a user with --user, or in ETCDCTL_USER."},
    {"etcdserver: authentication failed, invalid user ID or password",
     "Check --user and --password, and the variables ETCDCTL_USER and ETCDCTL_PASSWORD."},
    {"password was given for no password user",
     "This user has no password. Use its certificate (--cert, --key) instead of --user."},
    {"the login has ended", "Run datumctl login again."},
    // The refusal of an outside token begins with its cause.
    {"datum: the token has expired", "Get a newer token from its provider."},
    {"datum: the token", kCheckIssuer},
    {"datum: the provider has not verified", kCheckIssuer},
    {"datum: the issuer has no key", kCheckIssuer},
    {"datum: the algorithm", kCheckIssuer},
    {"database space exceeded",
     "The quota is used up, or the disks of too many members are nearly full. \"datumctl endpoint "
     "status --cluster\" says which, and what helps."},
    {"etcdserver: invalid auth token", "Use a newer --auth-jwt-token, or --user."},
    {"etcdserver: permission denied",
     "\"datumctl user get NAME --detail\" shows what a user may do. A permission without --prefix "
     "covers one key. Commands for users, members and rules need the role root."},
    {"etcdserver: no leader", kCheckQuorum},
    {"have no leader", kCheckQuorum},
    {"Connection refused",
     "Start the server, or give its address in --endpoints or ETCDCTL_ENDPOINTS. \"datumctl "
     "inspect\" shows members that run but wait for others."},
    {"unknown service etcdserverpb",
     "This may be the port for members, such as 2380. Give the port for clients, such as 2379."},
    {"required revision has been compacted",
     "Under a retention rule, \"datumctl history\" and \"datumctl get --at\" still read older "
     "revisions."},
    {"no retention rule has kept",
     "\"datumctl retention set PREFIX --age 30d\" keeps the changes from now on."},
    {"snapshot must be requested to one selected node", "Name one member with --endpoints."},
    {"etcdserver: root user does not exist", "Add it first: datumctl user add root"},
    {"etcdserver: invalid auth management",
     "While authentication is enabled, the user root and its role root cannot be removed."},
    {"etcdserver: user name not found", "\"datumctl user list\" shows all users."},
    {"etcdserver: role name not found", "\"datumctl role list\" shows all roles."},
    {"etcdserver: role is not granted to the user",
     "\"datumctl user get NAME\" shows the roles of a user."},
    {"etcdserver: permission is not granted to the role",
     "The key and the end must be those that \"datumctl role get NAME\" shows."},
};

}  // namespace

absl::string_view AdviceFor(absl::string_view error) {
  for (const Advice& advice : kAdvice) {
    if (absl::StrContains(error, advice.error)) return advice.sentence;
  }
  return "";
}

}  // namespace client
