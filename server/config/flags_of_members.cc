// SPDX-License-Identifier: Apache-2.0

#include "absl/strings/str_join.h"
#include "server/config/flag_value.h"

namespace server {
namespace {

// It is checked only when it is used (ComputeInitialCluster).
FlagValue SetInitialCluster() {
  return {FlagKind::kTexts, [](const std::string& value, Config* config) {
            config->initial_cluster = absl::StrJoin(SplitList(value), ",");
            // A member without others would form a cluster of its own.
            if (config->initial_cluster.empty()) config->initial_cluster = value;
            return absl::OkStatus();
          }};
}

// YAML 1.1 and the tools that write it turn `on` and `off` into booleans.
FlagValue SetTakeover() {
  return {FlagKind::kText, [](const std::string& value, Config* config) {
            const absl::StatusOr<bool> on =
                value == "on" || value == "off" ? value == "on" : ParseBool(value);
            if (!on.ok()) return absl::InvalidArgumentError("it must be 'on' or 'off'");
            config->takeover = *on ? "on" : "off";
            return absl::OkStatus();
          }};
}

}  // namespace

std::vector<Flag> MemberFlags() {
  const std::string kGroup = "Member";
  return {
      {"name", kGroup, "text", "default", "The name of this member.", SetText(&Config::name)},
      {"config-file", kGroup, "path", "none",
       "A file in YAML or JSON that has all settings. Of the other flags, only those for a dry "
       "run, a restore, a force or a removal count then.",
       Unused(FlagKind::kText)},
      {"data-dir", kGroup, "path", "${name}.datum",
       "The directory for the Raft log, the state, and this member's term, vote and identity.",
       SetText(&Config::data_dir)},
      {"takeover", kGroup, "on|off", "on",
       "Takes over the data of a stopped etcd member that is in the data directory. With 'off', "
       "the server refuses to start there.",
       SetTakeover()},
      {"wal-dir", kGroup, "path", "none",
       "Where etcd has kept its log, for the takeover. Datum's own log is in the data directory.",
       SetText(&Config::wal_dir)},
      {"listen-client-urls", kGroup, "URLs", "http://127.0.0.1:2379",
       "The URLs on which the member accepts clients, separated by commas.",
       SetUrls(&Config::listen_client_urls)},
      {"advertise-client-urls", kGroup, "URLs", "http://localhost:2379",
       "The URLs at which clients reach this member. The member list shows them.",
       SetUrls(&Config::advertise_client_urls)},
      {"listen-peer-urls", kGroup, "URLs", "http://127.0.0.1:2380",
       "The URLs on which the member accepts other members.", SetUrls(&Config::listen_peer_urls)},
      {"heartbeat-interval", kGroup, "ms", "50", "The time between two heartbeats of the leader.",
       SetMilliseconds(&Config::heartbeat_interval)},
      {"election-timeout", kGroup, "ms", "400",
       "A member starts an election when it has not heard a leader for a random time between one "
       "and two election timeouts.",
       SetMilliseconds(&Config::election_timeout)},
  };
}

std::vector<Flag> ClusterFlags() {
  const std::string kGroup = "Cluster";
  return {
      {"initial-advertise-peer-urls", kGroup, "URLs", "http://localhost:2380",
       "The URLs at which the other members reach this one.",
       SetUrls(&Config::initial_advertise_peer_urls)},
      {"initial-cluster", kGroup, "name=URL,...", "this member alone",
       "All members of a new cluster.", SetInitialCluster()},
      {"initial-cluster-token", kGroup, "text", "etcd-cluster",
       "Distinguishes clusters that use the same URLs.", SetText(&Config::initial_cluster_token)},
      {"initial-cluster-state", kGroup, "new|existing", "new",
       "Use 'existing' for a member that was added to a running cluster. With an empty data "
       "directory it waits for that cluster. With 'new', a member also joins if the cluster is "
       "already running.",
       SetText(&Config::initial_cluster_state)},
      {"strict-reconfig-check", kGroup, "bool", "true",
       "Refuses membership changes that would leave no quorum of started members, and changes "
       "while members are not connected.",
       SetBool(&Config::strict_reconfig_check)},
      {"replace-wiped-members", kGroup, "bool", "true",
       "When a member starts with an empty data directory under its old name and peer URLs, the "
       "cluster replaces it by a new member. The new member is a learner until it has caught up; "
       "then it votes.",
       SetBool(&Config::replace_wiped_members)},
      {"wait-for-all-members", kGroup, "bool", "false",
       "A new cluster forms only when all members of --initial-cluster run without data. "
       "Otherwise a quorum is enough, although a member that is down may have data.",
       SetBool(&Config::wait_for_all_members)},
      {"auto-members", kGroup, "patterns", "none",
       "Members whose peer URLs match one of these join and leave as --initial-cluster changes. "
       "* stands for letters, digits and dashes. It implies --wait-for-all-members.",
       SetTexts(&Config::auto_members)},
      {"join-as-learner", kGroup, "bool", "false",
       "With --auto-members, this member joins as a learner, and stays one.",
       SetBool(&Config::join_as_learner)},
      {"remove-unlisted-members", kGroup, "bool", "false",
       "Starts no member. Asks the running cluster to remove those of its --auto-members that "
       "--initial-cluster does not list, and exits.",
       SetBool(&Config::remove_unlisted_members)},
      {"max-learners", kGroup, "number", "1",
       "This member refuses to add a learner if the cluster has so many. Less than 1 means 1.",
       SetNumberFromOne(&Config::max_learners)},
      {"learner-serves", kGroup, "bool", "false",
       "While this member is a learner, it serves all requests as a follower does.",
       SetBool(&Config::learner_serves)},
      {"public-member-list", kGroup, "bool", "false",
       "Clients may list the members without a login, as in etcd before 3.4.42, 3.5.28 and 3.6.9. "
       "Older versions of Patroni need that.",
       SetBool(&Config::public_member_list)},
      {"avoid-leadership", kGroup, "bool", "false",
       "This member votes, but leads only as long as no other voter can.",
       SetBool(&Config::avoid_leadership)},
      {"force-new-cluster", kGroup, "bool", "false",
       "Makes a new cluster of this member alone, with its data. Only for a cluster that has lost "
       "its quorum for good. It acts at one start; remove it afterwards.",
       SetBool(&Config::force_new_cluster)},
      {"dry-run", kGroup, "bool", "false",
       "Prints what this start would do with the data directory and why, and changes nothing.",
       SetBool(&Config::dry_run)},
  };
}

std::vector<Flag> DiscoveryFlags() {
  const std::string kGroup = "Discovery";
  using C = Config;
  using D = DiscoveryConfig;
  return {
      {"discovery-endpoints", kGroup, "addresses", "none",
       "Members of another cluster, in which the members of a new cluster find each other. Used "
       "instead of --initial-cluster.",
       SetTexts({&C::discovery, &D::endpoints})},
      {"discovery-token", kGroup, "text", "none", "The name of the new cluster there.",
       SetText({&C::discovery, &D::token})},
      {"discovery-user", kGroup, "text", "none", "A user of that cluster.",
       SetText({&C::discovery, &D::user})},
      {"discovery-password", kGroup, "text", "none", "His password.",
       SetText({&C::discovery, &D::password})},
      {"discovery-cacert", kGroup, "path", "none", "The CA that has signed the certificates there.",
       SetText({&C::discovery, &D::cacert})},
      {"discovery-cert", kGroup, "path", "none", "This member's certificate for that cluster.",
       SetText({&C::discovery, &D::cert})},
      {"discovery-key", kGroup, "path", "none", "The key of this certificate.",
       SetText({&C::discovery, &D::key})},
      {"discovery-insecure-transport", kGroup, "bool", "true",
       "Speaks to that cluster without TLS, unless there is a certificate, a CA or an https URL.",
       SetBool({&C::discovery, &D::insecure_transport})},
      {"discovery-insecure-skip-tls-verify", kGroup, "bool", "false",
       "Accepts any certificate there.", SetBool({&C::discovery, &D::skip_verify})},
      {"discovery-request-timeout", kGroup, "duration", "5s", "The time limit of a request there.",
       SetDuration({&C::discovery, &D::request_timeout})},
  };
}

}  // namespace server
