// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/connection/sign_on.h"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <memory>
#include <mutex>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/status.h"
#include "base/text_file.h"
#include "base/utf8.h"
#include "client/ctl/commands.h"
#include "client/ctl/connection/busy.h"
#include "client/ctl/connection/saved_logins.h"
#include "client/ctl/json.h"

namespace client {
namespace {

using datum::signon::TokenRequest;
using datum::signon::TokenResponse;

constexpr size_t kTokenFileBytesMax = 32 << 10;
// A token is renewed this long before its end, or after half of a short life.
constexpr int32_t kRenewalSeconds = 30;

absl::StatusOr<std::string> ReadTokenFile(const std::string& path) {
  absl::StatusOr<std::string> token = base::ReadTextFile(path, kTokenFileBytesMax);
  if (!token.ok())
    return absl::InvalidArgumentError(absl::StrCat("--token-file: ", token.status().message()));
  absl::StripAsciiWhitespace(&*token);
  if (!token->empty() && std::ranges::all_of(*token, absl::ascii_isgraph)) return token;
  return absl::InvalidArgumentError("--token-file: " + path +
                                    " must have one token, and nothing else");
}

SavedLogin LoginOf(std::set<std::string> endpoints, const TokenResponse& granted) {
  const int64_t end = absl::ToUnixSeconds(absl::Now()) + granted.expires_in_seconds();
  return {.endpoints = std::move(endpoints),
          .token = granted.token(),
          .refresh_token = granted.refresh_token(),
          .renew_at = end - std::min(kRenewalSeconds, granted.expires_in_seconds() / 2),
          .expires_at = end};
}

// Threads: any.
class RenewedLogin {
 public:
  RenewedLogin(Options options, SavedLogin login)
      : options_(std::move(options)), login_(std::move(login)) {}

  absl::StatusOr<std::string> Token(const std::string& refused) {
    std::lock_guard lock(mutex_);
    if (IsGoodUntil(login_.renew_at, refused)) return login_.token;
    absl::Status renewed = WithLoginsLocked([&] { return Renew(refused); });
    if (renewed.ok() || IsGoodUntil(login_.expires_at, refused)) return login_.token;
    if (!absl::IsUnauthenticated(renewed)) {
      return absl::Status(
          renewed.code(),
          absl::StrCat(renewed.message(),
                       ". To work as a local user, give --user, or run `datumctl logout`"));
    }
    return absl::UnauthenticatedError(absl::StrCat(renewed.message(), ", so the login has ended"));
  }

 private:
  bool IsGoodUntil(int64_t end, const std::string& refused) const {
    return login_.token != refused && absl::ToUnixSeconds(absl::Now()) < end;
  }

  absl::Status Renew(const std::string& refused) {
    // Another process may have renewed it.
    std::optional<SavedLogin> saved = FindLogin(ScopeOfLogin(options_));
    if (!saved) return absl::UnauthenticatedError("the saved token is gone");
    login_ = *std::move(saved);
    if (IsGoodUntil(login_.renew_at, refused)) return absl::OkStatus();
    if (login_.refresh_token.empty())
      return absl::UnauthenticatedError("the provider gave no refresh token");
    ASSIGN_OR_RETURN(const auto client, Client::Create(options_));
    TokenRequest request;
    request.set_refresh_token(login_.refresh_token);
    ASSIGN_OR_RETURN(const TokenResponse granted, client->SignOnToken(request));
    login_ = LoginOf(login_.endpoints, granted);
    return SaveLogin(login_);
  }

  const Options options_;
  std::mutex mutex_;
  SavedLogin login_;
};

// RFC 8628, section 3.5.
absl::StatusOr<TokenResponse> RunDeviceFlow(const Client& client) {
  const auto begun = client.SignOnBeginDevice();
  if (absl::IsUnimplemented(begun.status()))
    return absl::UnimplementedError("this server has no single sign-on");
  RETURN_IF_ERROR(begun.status());
  std::cerr << "Open " << base::Printable(begun->url()) << "\nand confirm the code "
            << base::Printable(begun->user_code()) << "\n";
  TokenRequest request;
  request.set_device_code(begun->device_code());
  const absl::Time end = absl::Now() + absl::Seconds(begun->expires_in_seconds());
  for (absl::Duration pause = absl::Seconds(begun->interval_seconds());
       absl::Now() + pause < end;) {
    absl::SleepFor(pause);
    absl::StatusOr<TokenResponse> answer = client.SignOnToken(request);
    if (IsInDoubt(answer.status())) {
      std::cerr << "Warning: " << answer.status().message() << "\n";
      pause *= 2;
    } else if (!answer.ok() || !answer->token().empty()) {
      return answer;
    } else if (answer->slow_down()) {
      pause += absl::Seconds(5);
    }
  }
  return absl::DeadlineExceededError("the code has expired before it was confirmed");
}

void WarnIfOpen(const datum::signon::WhoAmIResponse& self) {
  if (!self.auth_enabled())
    std::cerr << "Warning: authentication is off, so anybody may do everything. Run `datumctl auth "
                 "enable`\n";
}

Exit RunWhoAmI(Command* command) {
  ASSIGN_OR_RETURN(const auto self, command->client->WhoAmI());
  WarnIfOpen(self);
  if (self.auth_enabled() && self.user().empty())
    return absl::UnauthenticatedError(
        "you are not logged in. Run `datumctl login`, or give --user or --token-file");
  if (command->arguments.format == OutputFormat::kJson) {
    std::cout << GoJson(self) << "\n";
    return kDone;
  }
  const auto print = [](const char* name, const std::string& text) {
    std::cout << name << ": " << (text.empty() ? "-" : base::Printable(text)) << "\n";
  };
  print("Name", self.user());
  print("Subject", self.subject());
  print("Groups", absl::StrJoin(self.groups(), ", "));
  print("Roles", absl::StrJoin(self.roles(), ", "));
  return kDone;
}

Exit RunLogin(Command* command) {
  // Nobody should confirm a code whose token cannot be kept.
  RETURN_IF_ERROR(WithLoginsLocked([] { return absl::OkStatus(); }));
  ASSIGN_OR_RETURN(const TokenResponse granted, RunDeviceFlow(*command->client));
  const Arguments& arguments = command->arguments;
  const SavedLogin login = LoginOf(ScopeOfLogin(arguments.options), granted);
  const absl::Status saved = WithLoginsLocked([&]() -> absl::Status {
    for (const SavedLogin& old : LoginsAt(login.endpoints)) RETURN_IF_ERROR(RemoveLogin(old));
    return SaveLogin(login);
  });
  RETURN_IF_ERROR(saved);
  std::cout << "Logged in as " << base::Printable(granted.user())
            << "\nRoles: " << base::Printable(absl::StrJoin(granted.roles(), " ")) << "\n";
  if (const auto self = command->client->WhoAmI(); self.ok()) WarnIfOpen(*self);
  if (!arguments.login.user.empty() || !arguments.login.token_file.empty() ||
      !arguments.options.token.empty()) {
    std::cerr << "Warning: a flag or variable names a user or a token, which wins over the login\n";
  }
  return kDone;
}

Exit RunLogout(Command* command) {
  const std::set<std::string> endpoints = ScopeOfLogin(command->arguments.options);
  std::vector<SavedLogin> logins;
  const absl::Status removed = WithLoginsLocked([&]() -> absl::Status {
    logins = LoginsAt(endpoints);
    for (const SavedLogin& login : logins) RETURN_IF_ERROR(RemoveLogin(login));
    return absl::OkStatus();
  });
  RETURN_IF_ERROR(removed);
  for (const SavedLogin& login : logins) {
    if (login.refresh_token.empty()) continue;
    const absl::Status revoked =
        std::ranges::includes(login.endpoints, endpoints)
            ? command->client->SignOnRevoke(login.refresh_token)
            : absl::FailedPreconditionError("the login was not made for all of these endpoints");
    if (!revoked.ok())
      std::cerr << "Warning: the provider was not told: " << revoked.message()
                << ". A copy of the refresh token stays valid until you end the session there\n";
  }
  std::cout << (logins.empty() ? "Not logged in at these endpoints\n" : "Logged out\n");
  return kDone;
}

}  // namespace

void ChooseTokenSource(const LoginArguments& login, Options* options) {
  if (const std::string& path = login.token_file; !path.empty()) {
    std::error_code ignored;
    if (std::filesystem::is_regular_file(path, ignored)) {
      options->token_source = [path](const std::string&) { return ReadTokenFile(path); };
    } else {
      // A pipe can be read only once.
      options->token_source = [token = ReadTokenFile(path)](const std::string&) { return token; };
    }
    return;
  }
  if (!login.user.empty() || !options->token.empty()) return;
  if (std::optional<SavedLogin> saved = FindLogin(ScopeOfLogin(*options))) {
    options->token_source = std::bind_front(
        &RenewedLogin::Token, std::make_shared<RenewedLogin>(*options, *std::move(saved)));
  }
}

void AddSignOn(CLI::App* parent, Arguments* arguments) {
  AddNote(
      AddVerb(parent, "login", "Logs in with single sign-on", {RunLogin, kOnlySimple | kNoUser},
              arguments),
      "Confirm the code in a browser, on any device. Later commands with these --endpoints use\n"
      "the login, unless they name a user or a token. It is kept in ~/.config/datumctl/logins.");
  AddVerb(parent, "logout", "Ends the login for these --endpoints",
          {RunLogout, kOnlySimple | kNoUser}, arguments);
  AddVerb(parent, "whoami", "Shows your name, groups and roles, or why your token is refused",
          {RunWhoAmI, kSimpleOrJson}, arguments);
}

}  // namespace client
