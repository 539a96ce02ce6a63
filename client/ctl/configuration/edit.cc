// SPDX-License-Identifier: Apache-2.0
//
// datumctl edit.

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/text_file.h"
#include "base/utf8.h"
#include "client/ctl/applications/waiting.h"
#include "client/ctl/commands.h"
#include "client/ctl/configuration/planned_write.h"
#include "client/ctl/files/folder.h"
#include "client/ctl/files/syntax.h"
#include "client/ctl/secrets/recipients.h"
#include "client/request.h"

namespace client {
namespace {

// CR and LF in the encoding of `text`.
std::pair<std::string, std::string> LineEndsLike(const std::string& text) {
  if (text.starts_with("\xff\xfe")) return {std::string("\r\0", 2), std::string("\n\0", 2)};
  if (text.starts_with("\xfe\xff")) return {std::string("\0\r", 2), std::string("\0\n", 2)};
  return {"\r", "\n"};
}

absl::StatusOr<std::string> RunEditor(const std::string& path, const std::string& old) {
  if (!(std::ofstream(path, std::ios::binary) << old).flush())
    return absl::ErrnoToStatus(errno, "cannot write " + path);
  // The variables may have flags and quotes.
  const std::string script = R"(trap : INT QUIT; eval "${VISUAL:-${EDITOR:-vi}}" '"$1"')";
  // Ctrl-C belongs to the editor. SIGTERM and SIGHUP take effect only after the editor has ended,
  // so that no file with a secret stays behind unnoticed.
  static volatile std::sig_atomic_t must_end = 0;
  const auto note = [](int number) {
    must_end = must_end || number == SIGTERM || number == SIGHUP;
  };
  for (const int number : {SIGINT, SIGQUIT, SIGTERM, SIGHUP}) std::signal(number, note);
  ASSIGN_OR_RETURN(const int code, RunProgram({"/bin/sh", "-c", script, "sh", path}, {}));
  for (const int number : {SIGINT, SIGQUIT, SIGTERM, SIGHUP}) std::signal(number, SIG_DFL);
  if (must_end != 0) return absl::CancelledError("interrupted");
  if (code != 0) return absl::AbortedError(absl::StrCat("the editor has exited with ", code));
  ASSIGN_OR_RETURN(std::string value,
                   base::ReadSmallFile(path, datum::config::ApplyRequest::BYTES_MAX));
  // Editors add a final newline. Remove it, because it would change a password or a number.
  const auto [cr, lf] = LineEndsLike(old);
  const bool is_new_file = old.empty() && value.find('\n') + 1 != value.size();
  if (value.ends_with(lf) && !old.ends_with(lf) && !is_new_file) {
    value.resize(value.size() - lf.size());
    if (value.ends_with(cr) && !old.ends_with(cr)) value.resize(value.size() - cr.size());
  }
  return value;
}

void WarnOfNewKey(const Client& client, const std::string& key, Plan* plan) {
  etcdserverpb::RangeRequest first = PrefixOf(key + "/");
  first.set_limit(1);
  const auto below = ReadTargets(client, first);
  if (key.ends_with('/') || (below.ok() && !below->datums.empty()))
    plan->Warn("the new key is named like a folder");
  for (const std::string& slip : IfMistyped(client, key.substr(0, key.rfind('/') + 1)))
    plan->Warn(slip);
}

int EditInFile(const Command& command, const std::string& key, const KeysAtMoment& present,
               const datum::config::Change& old, const std::string& path) {
  const absl::StatusOr<std::string> value = RunEditor(path, old.value());
  if (!value.ok()) return Fail(value.status(), kFailed);
  Plan plan(key, &present, /*owns_prefix=*/false);
  if (*value != old.value()) {
    const auto [problem, is_fatal] =
        command.arguments.keys.no_check ? SyntaxVerdict() : CheckSyntax(key, *value);
    if (is_fatal) return Fail(absl::InvalidArgumentError(problem), kFailed);
    if (!problem.empty()) plan.Warn(base::Printable(problem));
    if (value->empty()) plan.Warn("this empties the key");
    if (present.datums.empty()) WarnOfNewKey(*command.client, key, &plan);
    plan.Put(key, *value, old.lease());
  } else {
    std::cerr << "The file is unchanged. An editor with a window needs a flag such as --wait\n";
  }
  return WriteAndWait(command, &plan, command.arguments.keys.message, Asks::kIfSurprised);
}

int RunEdit(Command* command, const std::string& key) {
  const auto present = ReadTargets(*command->client, RangeOf(key));
  if (!present.ok()) return Fail(present.status(), kFailed);
  const auto old = present->datums.empty() ? datum::config::Change() : present->datums.at(key);
  if (AskRecipients(*command->client, {key}).value_or(RecipientsByKey()).contains(key)) {
    return Fail(absl::FailedPreconditionError("this key is a secret. `datumctl seal` replaces it"),
                kFailed);
  }
  // Only this user can enter the folder, because the value may be a secret.
  std::error_code error;
  std::string folder = std::filesystem::temp_directory_path(error) / "datumctl-XXXXXX";
  if (error || mkdtemp(folder.data()) == nullptr)
    return Fail(absl::ErrnoToStatus(errno, "cannot make a temporary folder"), kFailed);
  const std::string name = key.substr(key.rfind('/') + 1);
  const std::string path = folder + "/" + (WhyNoFileName(name).empty() ? name : "value");
  const int code = EditInFile(*command, key, *present, old, path);
  if (code == kDone && !command->arguments.keys.dry_run) {
    std::filesystem::remove_all(folder, error);
  } else if (std::filesystem::exists(path, error) && !FileHas(path, old.value())) {
    std::cerr << "Your text is in " << base::Printable(path) << "\n";
  } else {
    // An editor that was killed keeps unsaved text in a file of its own.
    std::filesystem::remove(path, error);
    if (!std::filesystem::remove(folder, error))
      std::cerr << "The editor has left files in " << base::Printable(folder) << "\n";
  }
  return code;
}

}  // namespace

void AddEdit(CLI::App* parent, Arguments* arguments) {
  const auto key = std::make_shared<std::string>();
  CLI::App* const app =
      AddVerb(parent, "edit", "Changes a value in your editor. Only for Datum",
              {With(RunEdit, key), kSimpleOrJson | kCautious | kWritesMuch}, arguments);
  app->add_option("key", *key, "the key, which may be new")->required();
  app->add_flag("--no-check", arguments->keys.no_check, "do not check the syntax");
  AddWriteFlags(app, &arguments->keys);
  AddNote(app,
          "Runs $VISUAL, $EDITOR or vi. Writes nothing if somebody changes the key meanwhile.\n"
          "After a failure, your text stays in a file.");
  AddExamples(app, {"edit /shop/db.yaml -m 'a larger pool'"});
}

}  // namespace client
