// SPDX-License-Identifier: Apache-2.0

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "base/utf8.h"
#include "client/ctl/flags.h"
#include "server/moments/when.h"

namespace client {
namespace {

using datum::policy::Policy;

std::string CheckShortText(const std::string& text) {
  return base::IsUtf8(text) && text.size() <= 1024 ? "" : "it must be UTF-8, of up to 1024 bytes";
}

// An unset variable in a script must not switch a flag off.
std::string CheckNotBlank(const std::string& text) {
  return absl::StripAsciiWhitespace(text).empty() ? "it must not be empty" : "";
}

void AddPolicyName(CLI::App* app, Policy* policy) {
  app->add_option_function<std::string>(
         "prefix", [policy](const std::string& text) { policy->set_prefix(text); },
         "the prefix of the keys")
      ->required();
  app->add_option_function<std::string>(
         "--match", [policy](const std::string& text) { policy->set_match(text); },
         "only keys whose rest fits this pattern, such as '*.json'")
      ->type_name("GLOB")
      ->check(CheckShortText);
}

void AddPolicySet(CLI::App* app, PolicyArguments* wanted) {
  Policy* const policy = &wanted->policy;
  AddPolicyName(app, policy);
  app->add_flag_callback(
      "--syntax", [policy] { policy->set_syntax(true); },
      "refuse invalid JSON, YAML and properties");
  app->add_option("--schema", wanted->schema_file,
                  "refuse values that break this JSON Schema (draft 7)")
      ->type_name("FILE")
      ->check(CheckNotBlank);
  const auto set_language = [policy](const std::string& name) {
    Policy::Language language = Policy::BY_NAME;
    if (Policy::Language_Parse(absl::AsciiStrToUpper(name), &language))
      policy->set_language(language);
  };
  app->add_option_function<std::string>("--language", set_language,
                                        "that of all values (default: by the key's ending)")
      ->check(CLI::IsMember({"json", "yaml", "properties"}));
  app->add_option_function<int>(
         "--approvals", [policy](int count) { policy->set_approvals(count); },
         "so many other users must approve each change")
      ->check(CheckNotBlank)
      ->check(CLI::Range(0, 10));
  app->add_flag("--dry-run", wanted->dry_run, "only list the keys that break it");
  AddNote(app,
          "Lists the keys that break the policy already. They keep their values.\n"
          "A key follows all policies that cover it.");
}

void AddProposalVerbs(CLI::App* group, Arguments* arguments) {
  ProposalArguments* const wanted = &arguments->proposal;
  CLI::App* const list =
      AddVerb(group, "list", "Lists the open proposals", Verb::kProposalList, arguments);
  list->add_flag("--all", wanted->all, "also those that were closed in the last 7 days");
  list->add_flag("--for-me", wanted->for_me, "only those that wait for my approval")
      ->excludes("--all");
  CLI::App* const show =
      AddVerb(group, "show", "Prints a proposal with its diff", Verb::kProposalShow, arguments);
  CLI::App* const approve =
      AddCautiousVerb(group, "approve", "Approves a proposal. The last approval writes it",
                      Verb::kProposalApprove, arguments);
  approve
      ->add_option("--digest", wanted->digest,
                   "approve only the content that `show` has printed with this digest")
      ->check(CheckNotBlank)
      ->check(CheckShortText);
  CLI::App* const reject = AddVerb(group, "reject", "Closes the proposal of another user",
                                   Verb::kProposalReject, arguments);
  CLI::App* const withdraw = AddVerb(group, "withdraw", "Closes a proposal of your own",
                                     Verb::kProposalWithdraw, arguments);
  for (CLI::App* const verb : {show, approve, reject, withdraw}) {
    verb->add_option("id", wanted->id, "the number of the proposal")->required();
  }
  for (CLI::App* const verb : {reject, withdraw}) {
    verb->add_option("-m,--message", wanted->reason, "the reason")->check(CheckShortText);
  }
}

}  // namespace

void AddReviewFlags(CLI::App* app, PrefixArguments* keys) {
  app->add_option("-m,--message", keys->message, "the reason, for the history")
      ->check(CheckShortText);
  CLI::Option* const propose =
      app->add_flag("--propose", keys->propose, "write nothing, but ask other users to approve it");
  const auto parse_ttl = [keys](const std::string& text) {
    const absl::StatusOr<absl::Duration> ttl = server::ParseAge(text);
    if (!ttl.ok()) throw CLI::ValidationError("--expires-in", std::string(ttl.status().message()));
    keys->proposal_ttl = *ttl;
  };
  app->add_option_function<std::string>("--expires-in", parse_ttl,
                                        "how long the proposal stays open (default: 7d)")
      ->type_name("DURATION")
      ->needs(propose);
  app->add_option("--bypass", keys->bypass_reason, "as an administrator, write without a review")
      ->type_name("REASON")
      ->check(CheckNotBlank)
      ->check(CheckShortText)
      ->excludes(propose);
}

void AddPolicyVerbs(CLI::App* app, Arguments* arguments) {
  CLI::App* const group =
      AddGroup(app, "policy", "Checks values, and asks for reviews. Only for Datum");
  AddPolicySet(
      AddCautiousVerb(group, "set", "Adds a policy, or replaces the one with this prefix and match",
                      Verb::kPolicySet, arguments),
      &arguments->policy);
  AddPolicyName(
      AddCautiousVerb(group, "remove", "Removes a policy", Verb::kPolicyRemove, arguments),
      &arguments->policy.policy);
  AddNote(AddVerb(group, "list", "Lists the policies", Verb::kPolicyList, arguments),
          "-w json has their schemas too.");
  AddProposalVerbs(AddGroup(app, "proposal", "Reviews proposed changes. Only for Datum"),
                   arguments);
}

}  // namespace client
