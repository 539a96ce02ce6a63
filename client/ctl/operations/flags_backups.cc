// SPDX-License-Identifier: Apache-2.0

#include <string>
#include <vector>

#include "client/ctl/flags.h"

namespace client {
namespace {

std::string RefuseEmptyPath(const std::string& path) {
  return path.empty() ? "it must not be empty" : "";
}

// A variable that is not set must not turn the encryption off.
void AddRecipientsFile(CLI::App* verb, std::string* path) {
  verb->add_option("--recipients-file", *path, "encrypts for the public keys of age in this file")
      ->check(RefuseEmptyPath);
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

CLI::App* WithArchiveUrl(CLI::App* verb, ArchiveArguments* archive) {
  verb->add_option("url", archive->url, "file:///PATH or s3://BUCKET/PREFIX")->required();
  verb->add_flag("--instance-credentials", archive->instance_credentials,
                 "ask the metadata service of the instance for S3 credentials");
  return verb;
}

void AddArchiveRestore(CLI::App* group, Arguments* arguments) {
  ArchiveArguments* archive = &arguments->archive;
  SnapshotArguments* snapshot = &arguments->snapshot;
  CLI::App* restore = WithArchiveUrl(
      AddVerb(group, "restore", "Creates the data directory of one member from any moment",
              Verb::kArchiveRestore, arguments),
      archive);
  restore->add_option("--to", archive->to,
                      "a revision, a time, or for example '10m ago' (default: the newest moment)");
  restore->add_option("--timeline", archive->timeline,
                      "the timeline of that moment (default: the newest that has begun by then)");
  AddIdentityFile(restore, &snapshot->identity_file);
  const size_t first_of_directory = restore->get_options().size();
  AddRestoreFlags(restore, snapshot);
  const std::vector<CLI::Option*> options = restore->get_options();
  CLI::Option* output = restore
                            ->add_option("--output", snapshot->file,
                                         "writes an ordinary backup instead. - is standard output")
                            ->check(RefuseEmptyPath);
  for (size_t i = first_of_directory; i < options.size(); ++i) output->excludes(options[i]);
  AddRecipientsFile(restore, &snapshot->recipients_file);
  restore->get_option("--recipients-file")->needs(output);
  AddNote(
      restore,
      "Run this command once for each member, with the same moment, --initial-cluster and token.");
}

}  // namespace

void AddSnapshotVerbs(CLI::App* app, Arguments* arguments) {
  SnapshotArguments* snapshot = &arguments->snapshot;
  CLI::App* group =
      AddGroup(app, "snapshot", "Saves, checks and restores backups, in etcd's format");
  CLI::App* save = AddVerb(group, "save", "Saves a backup of one endpoint to a file",
                           Verb::kSnapshotSave, arguments);
  save->add_option("file", snapshot->file,
                   "the file to write. It appears when it is complete. - is standard output")
      ->required();
  save->add_option("--data-dir", snapshot->data_dir,
                   "saves the stopped member in this directory instead of an endpoint. It needs "
                   "no password")
      ->check(RefuseEmptyPath);
  AddRecipientsFile(save, &snapshot->recipients_file);
  CLI::App* status = AddVerb(group, "status", "Checks a backup, and shows its revision and size",
                             Verb::kSnapshotStatus, arguments);
  status->add_option("file", snapshot->file, "the backup")->required();
  AddIdentityFile(status, &snapshot->identity_file);

  CLI::App* restore =
      AddVerb(group, "restore", "Creates the data directory of one member from a backup",
              Verb::kSnapshotRestore, arguments);
  restore->add_option("file", snapshot->file, "a backup from Datum or etcd")->required();
  AddIdentityFile(restore, &snapshot->identity_file);
  AddRestoreFlags(restore, snapshot);
  restore->add_flag("--skip-hash-check", snapshot->skip_hash_check,
                    "accept a file without a hash, copied from a data directory of etcd");
  AddNote(
      restore,
      "Run this command once for each member, with the same file, --initial-cluster and token.\n"
      "Then start the servers with the same flags.");

  CLI::App* inspect =
      AddVerb(app, "inspect", "Lists the copies of data in data directories, and names the newest",
              Verb::kInspect, arguments);
  inspect->add_option("directories", snapshot->directories, "those of stopped or waiting members")
      ->required();
  AddNote(inspect,
          "It also lists the copies that are set aside there, and changes nothing.\nIt exits with "
          "1 if it cannot read all copies.");
}

void AddArchiveVerbs(CLI::App* app, Arguments* arguments) {
  ArchiveArguments* archive = &arguments->archive;
  CLI::App* group =
      AddGroup(app, "archive", "Reads the archive of a cluster, or moves it to another one");
  WithArchiveUrl(
      AddVerb(group, "list", "Shows the moments of an archive, without checking its objects",
              Verb::kArchiveList, arguments),
      archive);
  CLI::App* verify = AddVerb(group, "verify", "Reads and checks every object of an archive",
                             Verb::kArchiveVerify, arguments);
  AddIdentityFile(WithArchiveUrl(verify, archive), &arguments->snapshot.identity_file);
  AddArchiveRestore(group, arguments);
  CLI::App* status =
      AddVerb(group, "status", "Shows the lag of a member's archive, or of a standby",
              Verb::kArchiveStatus, arguments);
  CLI::Option* check =
      status->add_flag("--check", archive->check,
                       "exit with 1 if the archive is missing, fails, is damaged or lags");
  AddDuration(status, "--max-lag", &archive->max_lag, "the lag that --check allows")->needs(check);
  AddVerb(group, "back-up", "Begins a full backup into the archive now", Verb::kArchiveBackUp,
          arguments);
  AddCautiousVerb(group, "hand-over",
                  "Stops all writes and archives the last ones, for a planned switch",
                  Verb::kArchiveHandOver, arguments);
  AddVerb(group, "claim", "Makes this cluster the owner of its archive, and undoes a hand-over",
          Verb::kArchiveClaim, arguments)
      ->add_flag("--force", archive->force,
                 "also if another cluster archives there, or the archive is out of reach");

  CLI::App* standby = AddGroup(app, "standby", "Manages a server that follows an archive");
  AddVerb(standby, "promote", "Makes the standby a cluster that others can join",
          Verb::kStandbyPromote, arguments)
      ->add_flag("--force", archive->force,
                 "also if the primary still archives, or the archive is out of reach");
}

}  // namespace client
