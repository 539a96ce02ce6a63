// SPDX-License-Identifier: Apache-2.0

#include <string>

#include "client/ctl/commands.h"
#include "client/ctl/flags.h"

namespace client {
namespace {

constexpr char kWholeCluster[] = "use all members of the cluster instead of --endpoints";

}  // namespace

void AddEndpointVerbs(CLI::App* app, Arguments* arguments) {
  CLI::App* endpoint = AddGroup(app, "endpoint", "Shows the status, health or hash of endpoints");
  const auto add = [arguments](CLI::App* parent, const std::string& name, const std::string& help,
                               const Handler& handler) {
    CLI::App* added = AddVerb(parent, name, help, handler, arguments);
    added->add_flag("--cluster", arguments->whole_cluster, kWholeCluster);
    return added;
  };
  endpoint->add_flag("--cluster", arguments->whole_cluster, kWholeCluster);
  add(endpoint, "status", "Shows the version, size, leader, term and index of each endpoint",
      {RunEndpoint, 0, Verb::kEndpointStatus});
  add(endpoint, "health", "Checks with a read that each endpoint is healthy",
      {RunEndpoint, 0, Verb::kEndpointHealth});
  add(app, "status", "Same as \"endpoint status\"", {RunEndpoint, 0, Verb::kEndpointStatus});
  add(endpoint, "hashkv", "Shows a hash of each endpoint's keys, to compare members",
      {RunEndpoint, 0, Verb::kEndpointHashKv})
      ->add_option("--rev", arguments->hash_revision, "the revision to hash; 0: the latest")
      ->capture_default_str();
}

namespace {

void AddMemberChanges(CLI::App* parent, MemberArguments* member, Arguments* arguments) {
  const auto add = [&](const std::string& name, const std::string& help, const Handler& handler) {
    CLI::App* added = AddVerb(parent, name, help, handler, arguments);
    if (handler.verb != Verb::kMemberAdd) {
      added->add_option("id", member->id, "the id of the member, in hexadecimal")->required();
    }
    if (handler.verb == Verb::kMemberAdd || handler.verb == Verb::kMemberUpdate) {
      added
          ->add_option("--peer-urls", member->peer_urls,
                       "the URLs at which other members reach it, separated by commas")
          ->delimiter(',')
          ->allow_extra_args(false)
          ->required();
    }
    return added;
  };
  CLI::App* adds =
      add("add", "Adds a member. Start its server afterwards", {kPlain, 0, Verb::kMemberAdd});
  adds->add_option("name", member->name, "the --name of the new member")->required();
  adds->add_flag("--learner", member->is_learner,
                 "add a learner, which does not vote until it is promoted");
  AddExamples(adds, {"member add n4 --learner --peer-urls http://10.0.0.4:2380"});
  add("remove", "Removes a member", {kPlain, 0, Verb::kMemberRemove});
  add("update", "Changes the peer URLs of a member", {kPlain, 0, Verb::kMemberUpdate});
  add("promote", "Makes a learner a voting member", {kPlain, 0, Verb::kMemberPromote});
}

}  // namespace

void AddMemberVerbs(CLI::App* app, Arguments* arguments) {
  CLI::App* member = AddGroup(app, "member", "Lists and changes the members of the cluster");
  const auto add = [arguments](CLI::App* parent, const std::string& name, const std::string& help) {
    CLI::App* added = AddVerb(parent, name, help, {kPlain, 0, Verb::kMemberList}, arguments);
    added
        ->add_option("--consistency", arguments->member_consistency,
                     "l (linearizable) or s (serializable)")
        ->capture_default_str();
  };
  add(member, "list", "Lists the members");
  add(app, "members", "Same as \"member list\"");
  AddMemberChanges(member, &arguments->member, arguments);
  CLI::App* move = AddVerb(app, "move-leader", "Transfers leadership to another member",
                           {kPlain, 0, Verb::kMoveLeader}, arguments);
  move->add_option("id", arguments->member.id, "the id of the new leader, in hexadecimal")
      ->required();
}


void AddMaintenanceVerbs(CLI::App* app, Arguments* arguments) {
  CLI::App* defrag = AddVerb(app, "defrag", "Defragments each endpoint. Only etcd needs this",
                             {RunDefrag}, arguments);
  defrag->add_flag("--cluster", arguments->whole_cluster, kWholeCluster);
  defrag->add_option("--data-dir", arguments->snapshot.data_dir,
                     "as in etcdutl: a stopped member instead of an endpoint");
  CLI::App* alarm = AddGroup(app, "alarm", "Lists or clears alarms");
  AddVerb(alarm, "list", "Lists the active alarms", {RunAlarm, kNoTable, Verb::kAlarmList},
          arguments);
  AddVerb(alarm, "disarm", "Clears all alarms", {RunAlarm, kNoTable, Verb::kAlarmDisarm},
          arguments);

  CLI::App* check = AddGroup(app, "check", "Measures the performance of the cluster");
  CLI::App* perf =
      AddVerb(check, "perf", "Writes at a given rate, and checks throughput and latency",
              {RunCheckPerf, kTakesSignals}, arguments);
  CheckArguments* wanted = &arguments->check;
  perf->add_option("--load", wanted->load,
                   "s, m, l or xl: 150, 1000, 8000 or 15000 writes per second")
      ->check(CLI::IsMember({"s", "small", "m", "medium", "l", "large", "xl", "xLarge"}))
      ->capture_default_str();
  perf->add_option("--prefix", wanted->prefix,
                   "the prefix of the written keys, which are deleted at the end")
      ->capture_default_str();
  AddDuration(perf, "--duration", &wanted->duration, "how long to write");
  perf->add_flag("--auto-compact", wanted->auto_compact, "compact the history at the end");
  perf->add_flag("--auto-defrag", wanted->auto_defrag, "defragment the endpoints at the end");
}

}  // namespace client
