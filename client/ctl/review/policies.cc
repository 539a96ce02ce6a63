// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/review/policies.h"

#include <algorithm>
#include <iostream>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/age/keys.h"
#include "base/status.h"
#include "base/values/bundle.h"
#include "base/values/schema.h"
#include "client/ctl/applications/stages.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/commands.h"
#include "client/ctl/connection/busy.h"
#include "client/ctl/json.h"
#include "client/ctl/table.h"
#include "client/ctl/text.h"
#include "common/violation_text.h"
#include "store/format/state_format.h"
#include "store/policy/stages.h"

namespace client {
namespace {

enum class PolicyJob { kSet, kRemove, kList };

struct PolicyArguments {
  // Without its schema and its stages.
  datum::policy::Policy policy;
  datum::policy::Strategy strategy;
  std::string schema_file;
  std::string recipients_file;
  std::vector<std::string> references;
  bool dry_run = false;
};

using datum::policy::Policy;
using datum::policy::ScanResponse;

std::string LinesOfViolations(const auto& violations) {
  std::string lines;
  for (const datum::policy::Violation& violation : violations) {
    lines += common::TextOfViolation(GoQuoted(violation.key()), violation) + "\n";
  }
  return lines;
}

std::string TitleOfPolicy(const Policy& policy) {
  return GoQuoted(policy.prefix()) +
         (policy.match().empty() ? "" : " for " + GoQuoted(policy.match()));
}

void PrintPolicies(const datum::policy::ListResponse& list, OutputFormat format) {
  Rows rows;
  for (const Policy& policy : list.policies()) {
    std::string checks = !policy.schema().empty() ? "schema" : policy.syntax() ? "syntax" : "-";
    if (policy.language() != Policy::BY_NAME) {
      checks += " as " + absl::AsciiStrToLower(Policy::Language_Name(policy.language()));
    }
    if (policy.spring()) checks += " for Spring";
    if (!policy.recipients().empty())
      checks = absl::StrCat("sealed for ", policy.recipients_size());
    std::string review = absl::StrCat(policy.approvals());
    if (!policy.approver_roles().empty())
      review += " by " + absl::StrJoin(policy.approver_roles(), " or ");
    if (!policy.proposer_roles().empty())
      review += "; proposed by " + absl::StrJoin(policy.proposer_roles(), " or ");
    if (policy.has_rollout())
      review +=
          "; stages " + absl::StrJoin(policy.rollout().stages(), " then ") + "; bake time " +
          absl::FormatDuration(absl::Milliseconds(store::OrOneMinute(policy.rollout().bake_ms())));
    rows.push_back(
        {GoQuoted(policy.prefix()), policy.match().empty() ? "-" : policy.match(), checks, review});
  }
  PrintList(format, list, {"PREFIX", "MATCH", "CHECKS", "APPROVALS"}, rows);
}

absl::StatusOr<std::string> ReadSchema(const PolicyArguments& wanted, bool is_strict) {
  std::map<std::string, std::string> places;
  for (const std::string& pair : wanted.references) {
    const size_t mark = pair.rfind('=');
    if (mark == pair.npos) return absl::InvalidArgumentError("--ref needs ADDRESS=PATH");
    places[pair.substr(0, std::min(mark, pair.find('#')))] = pair.substr(mark + 1);
  }
  ASSIGN_OR_RETURN(std::string text, values::BundleSchema(wanted.schema_file, places));
  ASSIGN_OR_RETURN(const auto schema, values::Schema::Compile(text));
  for (const std::string& note : schema->unchecked())
    std::cerr << "Warning: the schema, " << note << "\n";
  if (!is_strict || schema->unchecked().empty()) return text;
  return absl::InvalidArgumentError("--strict refuses a schema with parts that check nothing");
}

absl::Status NoteUnknownRoles(const Client& client, const Policy& policy, Surprises* surprises) {
  std::set<std::string> named(policy.proposer_roles().begin(), policy.proposer_roles().end());
  named.insert(policy.approver_roles().begin(), policy.approver_roles().end());
  named.erase("root");
  if (named.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto known, client.RoleList());
  for (const std::string& role : known.roles()) named.erase(role);
  for (const std::string& role : named) surprises->push_back("there is no role " + GoQuoted(role));
  return absl::OkStatus();
}

absl::Status AddRecipients(const Client& client, const std::string& path, Policy* policy) {
  ASSIGN_OR_RETURN(const auto recipients, age::ReadRecipients(path));
  if (recipients.empty()) return absl::OkStatus();
  std::set<std::string> texts;
  for (const age::Recipient& recipient : recipients) texts.insert(age::TextOf(recipient));
  policy->mutable_recipients()->Assign(texts.begin(), texts.end());
  // An older member would drop the recipients without a word.
  ASSIGN_OR_RETURN(const auto cluster, client.ClusterStatus());
  if (cluster.format() >= store::kFormatOfSecrets) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "recipients need format ", store::kFormatOfSecrets, ", and the cluster has format ",
      cluster.format(), ". Upgrade all members, then run `datumctl cluster upgrade`"));
}

// `wanted` replaces the whole policy, which somebody who adds one flag does not expect.
Surprises LossesOfPolicy(const datum::policy::ListResponse& list, const Policy& wanted) {
  std::vector<std::string> lost;
  for (const Policy& old : list.policies()) {
    if (old.prefix() != wanted.prefix() || old.match() != wanted.match()) continue;
    if (wanted.schema().empty() && !old.schema().empty()) lost.emplace_back("its schema");
    if (wanted.schema().empty() && old.syntax() && !wanted.syntax()) lost.emplace_back("--syntax");
    if (wanted.language() == Policy::BY_NAME && old.language() != Policy::BY_NAME)
      lost.emplace_back("--language");
    if (!wanted.spring() && old.spring()) lost.emplace_back("--spring");
    if (wanted.recipients().empty() && !old.recipients().empty())
      lost.emplace_back("its recipients");
    if (wanted.proposer_roles().empty() && !old.proposer_roles().empty())
      lost.emplace_back("--proposers");
    if (wanted.approver_roles().empty() && !old.approver_roles().empty())
      lost.emplace_back("--approvers");
    if (!wanted.has_rollout() && old.has_rollout()) lost.emplace_back("--rollout");
    if (wanted.has_rollout() &&
        store::OrOneMinute(wanted.rollout().bake_ms()) < old.rollout().bake_ms())
      lost.emplace_back("some of its bake time");
    if (wanted.approvals() < old.approvals())
      lost.push_back(absl::StrCat("--approvals ", old.approvals()));
  }
  if (lost.empty()) return {};
  return {
      absl::StrCat("the policy ", TitleOfPolicy(wanted), " loses ", absl::StrJoin(lost, " and "))};
}

// All pages in one.
absl::StatusOr<ScanResponse> ScanAll(const Client& client, const Policy& policy) {
  datum::policy::ScanRequest request;
  *request.mutable_policy() = policy;
  ScanResponse all;
  do {
    ASSIGN_OR_RETURN(const ScanResponse page, client.PolicyScan(request));
    all.mutable_violations()->MergeFrom(page.violations());
    all.set_covered(all.covered() + page.covered());
    all.set_unchecked(all.unchecked() + page.unchecked());
    request.set_page(page.next());
  } while (!request.page().empty());
  return all;
}

absl::Status SetPolicy(const Command& command, const PolicyArguments& wanted,
                       const datum::policy::ListResponse& list) {
  const Client& client = *command.client;
  datum::policy::SetRequest request;
  Policy& policy = *request.mutable_policy() = wanted.policy;
  if (!wanted.strategy.stages().empty()) {
    RETURN_IF_ERROR(CheckServerHasRollouts(client));
    *policy.mutable_rollout() = wanted.strategy;
  }
  if (!wanted.schema_file.empty()) {
    ASSIGN_OR_RETURN(*policy.mutable_schema(), ReadSchema(wanted, command.arguments.strict));
  }
  RETURN_IF_ERROR(AddRecipients(client, wanted.recipients_file, &policy));
  for (const Policy& old : list.policies()) {
    if (old.prefix() == policy.prefix() && old.match() == policy.match())
      policy.set_edition(old.edition());
  }
  request.set_drops_recipients(true);
  Surprises surprises = LossesOfPolicy(list, policy);
  if (policy.recipients_size() == 1) {
    surprises.emplace_back(
        "if its one identity is lost, so are the secrets. Add the public key of a spare identity");
  }
  for (std::string& slip : IfMistyped(client, policy.prefix()))
    surprises.push_back(std::move(slip));
  // An older server would drop these fields without a word.
  if ((policy.spring() || policy.proposer_roles_size() + policy.approver_roles_size() > 0) &&
      absl::IsUnimplemented(client.WhoAmI().status()))
    return absl::UnimplementedError("this server knows no --spring, --proposers or --approvers");
  RETURN_IF_ERROR(NoteUnknownRoles(client, policy, &surprises));
  const bool refuses_most = policy.approvals() > 0 || policy.has_rollout() ||
                            !policy.schema().empty() || policy.language() != Policy::BY_NAME ||
                            !policy.recipients().empty();
  if (refuses_most && policy.match().empty() &&
      std::string_view("/nacos/").starts_with(policy.prefix())) {
    surprises.emplace_back(
        "this prefix is so short that it can stop locks and the instances of services");
  }
  if (policy.approvals() > 0) {
    ASSIGN_OR_RETURN(const auto auth, client.AuthStatus());
    if (!auth.enabled())
      surprises.emplace_back(
          "authentication is off, so nobody can approve, and anybody can bypass");
  }
  RETURN_IF_ERROR(
      Confirm(command.arguments, surprises, wanted.dry_run ? Asks::kNever : Asks::kIfSurprised));
  // Set the policy before the scan, so that no bad value can come in behind the scan.
  if (!wanted.dry_run) RETURN_IF_ERROR(client.PolicySet(request).status());
  const bool is_json = command.arguments.format == OutputFormat::kJson;
  if (!wanted.dry_run)
    (is_json ? std::cerr : std::cout) << "Policy " << TitleOfPolicy(policy) << " set\n"
                                      << std::flush;
  ASSIGN_OR_RETURN(const ScanResponse found, ScanAll(client, policy));
  if (is_json) {
    std::cout << GoJson(found) << "\n";
  } else {
    std::cout << LinesOfViolations(found.violations()) << "Keys that it covers: " << found.covered()
              << ", that break it: " << found.violations_size() << "\n";
  }
  const auto is_plain = [](const auto& one) { return one.reason().starts_with("is not sealed"); };
  if (std::ranges::any_of(found.violations(), is_plain)) {
    std::cerr << "The history and the backups keep plain values. Change these secrets, seal the "
                 "new ones, and then run `datumctl retention purge KEY`\n";
  }
  if (found.unchecked() > 0) {
    std::cerr << "Keys that are not checked, because their names tell no language: "
              << found.unchecked() << ". --language names one\n";
  }
  if (wanted.dry_run && command.arguments.strict && !found.violations().empty()) {
    return absl::FailedPreconditionError("some keys break this policy");
  }
  return absl::OkStatus();
}

absl::Status RemovePolicy(const Command& command, const PolicyArguments& wanted,
                          const datum::policy::ListResponse& list) {
  const Policy& policy = wanted.policy;
  RETURN_IF_ERROR(Confirm(command.arguments, LossesOfPolicy(list, policy), Asks::kIfSurprised));
  datum::policy::RemoveRequest request;
  request.set_prefix(policy.prefix());
  request.set_match(policy.match());
  ASSIGN_OR_RETURN(const auto response, command.client->PolicyRemove(request));
  const bool is_json = command.arguments.format == OutputFormat::kJson;
  std::cout << (is_json ? GoJson(response) : "Policy " + TitleOfPolicy(policy) + " removed")
            << "\n";
  return absl::OkStatus();
}

Exit RunPolicy(Command* command, const PolicyArguments& wanted, PolicyJob verb) {
  ASSIGN_OR_RETURN(const auto list, command->client->PolicyList({}));
  if (verb == PolicyJob::kList) {
    PrintPolicies(list, command->arguments.format);
    return kDone;
  }
  const absl::Status done = verb == PolicyJob::kSet ? SetPolicy(*command, wanted, list)
                                                    : RemovePolicy(*command, wanted, list);
  return done.ok() ? kDone : Fail(done, kFailed);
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
  app->add_option("--schema", wanted->schema_file, "refuse values that break this JSON Schema")
      ->type_name("FILE")
      ->check(CheckNotBlank);
  app->add_option("--ref", wanted->references,
                  "the local file or folder for an address in the schema")
      ->type_name("ADDRESS=PATH")
      ->allow_extra_args(false)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  app->add_flag_callback(
      "--spring", [policy] { policy->set_spring(true); },
      "the schema checks what Spring Boot binds");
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
  const auto add_roles = [app](const char* flag, auto* into, const char* help) {
    app->add_option_function<std::vector<std::string>>(
           flag, [into](const auto& roles) { into->Assign(roles.begin(), roles.end()); }, help)
        ->type_name("ROLES")
        ->delimiter(',')
        ->allow_extra_args(false)
        ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
        ->check(CheckNotBlank)
        ->check(CheckShortText);
  };
  add_roles("--proposers", policy->mutable_proposer_roles(), "who may propose (default: writers)");
  add_roles("--approvers", policy->mutable_approver_roles(), "who may approve (default: writers)");
  app->add_option("--recipients-file", wanted->recipients_file,
                  "refuse values that are not sealed for the public keys of age in this file")
      ->type_name("FILE")
      ->check(CheckNotBlank);
  AddStages(app, &wanted->strategy, "each change must begin with these stages");
  app->add_flag("--dry-run", wanted->dry_run, "only list the keys that break it");
  AddNote(app,
          "Lists the keys that break the policy already. They keep their values.\n"
          "A key follows all policies that cover it.");
  AddExamples(app, {"policy set /production/ --syntax --approvals 1"});
}

}  // namespace

void AddFlagsOfPolicies(const Command& command, const datum::config::ApplyRequest& plan,
                        std::vector<std::string>* flags) {
  datum::policy::CheckRequest request;
  *request.mutable_plan() = plan;
  const auto ask = [&] { return command.client->PolicyCheck(request); };
  const auto needs = WhileBusy(absl::Seconds(1), ask).value_or(datum::policy::CheckResponse());
  if (needs.approvals_needed() == 0 && !needs.rollout().stages().empty()) {
    flags->insert(flags->end(), {"--rollout", absl::StrJoin(needs.rollout().stages(), ",")});
  } else if (!plan.bypass_reason().empty()) {
    flags->emplace_back("--propose");
  }
}

absl::Status AskPolicies(const Command& command, const datum::config::ApplyRequest& plan) {
  datum::policy::CheckRequest request;
  *request.mutable_plan() = plan;
  const auto answer =
      WhileBusy(absl::Seconds(1), [&] { return command.client->PolicyCheck(request); });
  if (absl::IsUnimplemented(answer.status())) return absl::OkStatus();
  RETURN_IF_ERROR(answer.status());
  if (!answer->violations().empty()) {
    return absl::InvalidArgumentError(
        LinesOfViolations(answer->violations()) +
        "Nothing was written, because these values break their policies");
  }
  // A pipeline often makes its dry runs as a user who may only read.
  if (!answer->may_write() && !(command.arguments.keys.propose && answer->may_propose()))
    std::cerr << "This user may not write all these keys\n";
  const datum::policy::Strategy& strategy = command.arguments.keys.strategy;
  RETURN_IF_ERROR(store::CheckStrategy(strategy));
  const auto& required = answer->rollout().stages();
  const bool lacks_stages =
      required.size() > strategy.stages_size() ||
      !std::equal(required.begin(), required.end(), strategy.stages().begin());
  if (lacks_stages && !strategy.stages().empty()) return store::StagesNeeded(answer->rollout());
  if ((answer->approvals_needed() == 0 && !lacks_stages) || command.arguments.keys.propose)
    return absl::OkStatus();
  if (plan.bypass_reason().empty() && answer->approvals_needed() == 0) {
    return absl::FailedPreconditionError("this change needs a rollout. Add --rollout " +
                                         absl::StrJoin(answer->rollout().stages(), ","));
  }
  if (plan.bypass_reason().empty())
    return absl::FailedPreconditionError("this change needs a review. Add --propose");
  return answer->may_bypass()
             ? absl::OkStatus()
             : absl::PermissionDeniedError("only an administrator can bypass a review");
}

void AddPolicy(CLI::App* parent, Arguments* arguments) {
  const auto wanted = std::make_shared<PolicyArguments>();
  CLI::App* const group =
      AddGroup(parent, "policy", "Checks values, and asks for reviews. Only for Datum");
  AddPolicySet(
      AddVerb(group, "set", "Adds a policy, or replaces the one with this prefix and match",
              {With(RunPolicy, wanted, PolicyJob::kSet), kSimpleOrJson | kCautious}, arguments),
      wanted.get());
  AddPolicyName(
      AddVerb(group, "remove", "Removes a policy",
              {With(RunPolicy, wanted, PolicyJob::kRemove), kSimpleOrJson | kCautious}, arguments),
      &wanted->policy);
  AddNote(AddVerb(group, "list", "Lists the policies",
                  {With(RunPolicy, wanted, PolicyJob::kList), kNoFields}, arguments),
          "-w json has their schemas too.");
}

}  // namespace client
