// SPDX-License-Identifier: Apache-2.0

#include <string>

#include "client/ctl/commands.h"
#include "client/ctl/flags.h"

namespace client {

// A variable that is not set must not turn the encryption off.
void AddRecipientsFile(CLI::App* verb, std::string* path) {
  verb->add_option("--recipients-file", *path, "encrypts for the public keys of age in this file")
      ->check(CheckNotBlank);
}

void AddIdentityFile(CLI::App* verb, std::string* path) {
  verb->add_option("--identity-file", *path, "decrypts with the secret keys of age in this file");
}

void AddRestoreFlags(CLI::App* restore, SnapshotArguments* snapshot) {
  restore->add_option("--data-dir", snapshot->data_dir,
                      "the directory to create (default: NAME.datum)");
  restore->add_option("--name", snapshot->name, "the --name of the member")->capture_default_str();
  restore->add_option("--initial-cluster", snapshot->initial_cluster,
                      "all members of the new cluster: NAME=URL,... (default: this one)");
  restore
      ->add_option("--initial-cluster-token", snapshot->initial_cluster_token,
                   "use the same token for all members, and a new one for each cluster")
      ->capture_default_str();
  restore
      ->add_option("--initial-advertise-peer-urls", snapshot->peer_urls,
                   "the peer URLs of this member, separated by commas")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->default_str("http://localhost:2380");
  restore
      ->add_option("--bump-revision", snapshot->bump_revision,
                   "add this to the revision, to exceed all revisions that clients saw")
      ->capture_default_str();
  restore->add_flag("--mark-compacted", snapshot->mark_compacted,
                    "mark the whole history as compacted, so that old watches end");
  restore->add_flag("--accept-auth-off", snapshot->accept_auth_off,
                    "turn authentication off, for example if nobody knows root's password");
}

void AddSnapshotVerbs(CLI::App* app, Arguments* arguments) {
  SnapshotArguments* snapshot = &arguments->snapshot;
  CLI::App* group =
      AddGroup(app, "snapshot", "Saves, checks and restores backups, in etcd's format");
  CLI::App* save = AddVerb(group, "save", "Saves a backup of one endpoint to a file",
                           {RunSnapshot, 0, Verb::kSnapshotSave}, arguments);
  save->add_option("file", snapshot->file,
                   "the file to write. It appears when it is complete. - is standard output")
      ->required();
  save->add_option("--data-dir", snapshot->data_dir,
                   "saves the stopped member in this directory instead of an endpoint. It needs "
                   "no password")
      ->check(CheckNotBlank);
  save->callback([=] { arguments->traits |= snapshot->data_dir.empty() ? 0 : kOffline; });
  AddExamples(save, {"snapshot save backup.db"});
  AddRecipientsFile(save, &snapshot->recipients_file);
  CLI::App* status = AddVerb(group, "status", "Checks a backup, and shows its revision and size",
                             {RunSnapshot, kOffline, Verb::kSnapshotStatus}, arguments);
  status->add_option("file", snapshot->file, "the backup")->required();
  AddIdentityFile(status, &snapshot->identity_file);

  CLI::App* restore =
      AddVerb(group, "restore", "Creates the data directory of one member from a backup",
              {RunSnapshot, kOffline, Verb::kSnapshotRestore}, arguments);
  restore->add_option("file", snapshot->file, "a backup from Datum or etcd")->required();
  AddIdentityFile(restore, &snapshot->identity_file);
  AddRestoreFlags(restore, snapshot);
  restore->add_flag("--skip-hash-check", snapshot->skip_hash_check,
                    "accept a file without a hash, copied from a data directory of etcd");
  for (const char* name : {"--wal-dir", "--initial-memory-map-size"})
    restore->add_option(name)->description("accepted as by etcdutl, without effect");
  AddNote(
      restore,
      "Run this command once for each member, with the same file, --initial-cluster and token.\n"
      "Then start the servers with the same flags.");
}

}  // namespace client
