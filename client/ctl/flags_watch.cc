// SPDX-License-Identifier: Apache-2.0

#include <string>

#include "client/ctl/commands.h"
#include "client/ctl/flags.h"

namespace client {

void AddWatchFlags(CLI::App* app, WatchArguments* watch) {
  AddGiven(app, "key", &watch->key, &watch->has_key,
           "the key, or the first key of a range (default: $ETCDCTL_WATCH_KEY)");
  AddGiven(app, "range_end", &watch->range_end, &watch->has_range_end,
           "the end of the range (exclusive; default: $ETCDCTL_WATCH_RANGE_END)");
  app->add_flag("--prefix", watch->prefix, "all keys with this prefix");
  app->add_flag("--from-key", watch->from_key, "all keys greater than or equal to this key");
  app->add_option("--rev", watch->revision, "start at this revision; 0: start now")
      ->capture_default_str();
  app->add_flag("--prev-kv", watch->prev_kv, "also print each key and its value before the change");
  app->add_flag("--progress-notify", watch->progress_notify,
                "also print the revision from time to time when nothing changes");
  app->add_option("--exec", watch->exec, "run this shell command for each event");
}

void AddWatchVerb(CLI::App* app, Arguments* arguments) {
  CLI::App* watch = AddVerb(app, "watch", "Prints changes as they happen",
                            {RunWatch, kNoTable | kKeepsTrying, Verb::kWatch}, arguments);
  AddWatchFlags(watch, &arguments->watch);
  watch->add_flag("-i,--interactive", arguments->watch.interactive,
                  "read lines \"watch KEY ...\" and \"progress\" from stdin");
  AddNote(watch,
          "\"datumctl watch KEY -- COMMAND\" runs the command for each event. Its environment has\n"
          "ETCD_WATCH_REVISION, ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and ETCD_WATCH_VALUE.\n"
          "A watch reconnects when its connection is lost. It prints every event exactly once.");
}

void AddLeaseVerbs(CLI::App* app, Arguments* arguments) {
  LeaseArguments* wanted = &arguments->lease;
  CLI::App* lease = AddGroup(app, "lease", "Creates, renews, revokes and lists leases");
  CLI::App* grant = AddVerb(lease, "grant", "Creates a lease",
                            {RunLease, kNoTable, Verb::kLeaseGrant}, arguments);
  grant->add_option("ttl", wanted->ttl_seconds, "the time to live: seconds, or a duration like 2h")
      ->transform(InSeconds)
      ->required();
  const auto of_one =
      VerbsOfOne(lease, "id", &wanted->id, "the id of the lease, in hexadecimal", arguments);
  of_one("revoke", "Revokes a lease and deletes its keys",
         {RunLease, kNoTable, Verb::kLeaseRevoke});
  of_one("timetolive", "Shows the remaining time of a lease",
         {RunLease, kNoTable, Verb::kLeaseTimeToLive})
      ->add_flag("--keys", wanted->keys, "also show its keys");
  of_one("keep-alive", "Renews a lease until it expires or is revoked",
         {RunLease, kNoTable | kKeepsTrying, Verb::kLeaseKeepAlive})
      ->add_flag("--once", wanted->once, "renew it only once");
  AddVerb(lease, "list", "Lists the leases", {RunLease, kNoTable, Verb::kLeaseList}, arguments);
}

void AddSessionVerbs(CLI::App* app, Arguments* arguments) {
  SessionArguments* session = &arguments->session;
  CLI::App* lock = AddVerb(app, "lock", "Holds a lock while a command runs, or until ctrl-C",
                           {RunLock, kTakesSignals, Verb::kLock}, arguments);
  lock->add_option("name", session->name, "the name of the lock")->required();
  lock->add_option("--ttl", session->ttl_seconds,
                   "the seconds until the lock is free if datumctl crashes")
      ->transform(InSeconds)
      ->capture_default_str();
  lock->add_option("command", arguments->command,
                   "the command to run. Write -- before it if it has flags");
  AddNote(
      lock,
      "The command's environment has ETCD_LOCK_KEY, and that key's create revision in\n"
      "ETCD_LOCK_REV. The lock can be lost while the command runs. So each write should either\n"
      "check in a Txn that the key still exists, or send the revision to a system that refuses\n"
      "smaller ones. datumctl exits with the exit code of the command.");
  CLI::App* elect = AddVerb(app, "elect", "Waits to become the leader, and leads until ctrl-C",
                            {RunElect, kKeepsTrying | kTakesSignals}, arguments);
  elect->add_option("name", session->name, "the name of the election")->required();
  AddGiven(elect, "value", &session->value, &session->has_value, "the value to publish as leader");
  elect->add_flag("-l,--listen", session->listen,
                  "only print the leader, and each new leader or value");
}

void AddMirrorVerb(CLI::App* app, Arguments* arguments) {
  MirrorArguments* mirror = &arguments->mirror;
  CLI::App* added =
      AddVerb(app, "make-mirror", "Copies keys to another cluster, and then each change",
              {RunMakeMirror, kKeepsTrying}, arguments);
  added
      ->add_option("destination", mirror->destination,
                   "the endpoints of the other cluster, separated by commas")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->required();
  added->add_option("--prefix", mirror->prefix, "copy only keys with this prefix");
  added->add_option("--dest-prefix", mirror->dest_prefix,
                    "replace --prefix by this prefix in the other cluster");
  added->add_flag("--no-dest-prefix", mirror->no_dest_prefix,
                  "remove --prefix from the keys in the other cluster");
  added
      ->add_option("--rev", mirror->revision,
                   "copy only the changes from this revision on; 0: copy all keys first")
      ->capture_default_str();
  added->add_option("--dest-user", mirror->login.user, "--user for the other cluster");
  added->add_option("--dest-password", mirror->login.password, "--password for the other cluster");
  added
      ->add_option("--max-txn-ops", mirror->max_txn_ops, "the maximum number of changes in one Txn")
      ->check(CLI::Range(1u, 10000u))
      ->capture_default_str();
}

}  // namespace client
