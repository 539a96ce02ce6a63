// SPDX-License-Identifier: Apache-2.0
//
// datumctl ls. It needs only Range, so it works with etcd too.

#include <iostream>
#include <string>

#include "absl/strings/escaping.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/commands.h"
#include "client/ctl/files/folder.h"
#include "client/ctl/text.h"
#include "client/request.h"

namespace client {
namespace {

struct ListArguments {
  std::string prefix;
  bool recursive = false;
};

absl::Status ListNames(const Client& client, etcdserverpb::RangeRequest request,
                       size_t folders_from, absl::FunctionRef<void(const std::string&)> print) {
  request.set_keys_only(true);
  request.set_limit(1000);
  for (bool more = true; more;) {
    ASSIGN_OR_RETURN(const auto page, client.Range(request));
    if (request.revision() == 0) request.set_revision(page.header().revision());
    for (const mvccpb::KeyValue& datum : page.kvs()) {
      if (datum.key() < request.key()) continue;
      const size_t slash = datum.key().find('/', folders_from);
      const bool is_folder = slash != std::string::npos;
      const std::string name = is_folder ? datum.key().substr(0, slash + 1) : datum.key();
      print(name);
      request.set_key(is_folder ? PrefixEnd(name) : name + '\0');
    }
    more = page.more();
  }
  return absl::OkStatus();
}

Exit RunList(Command* command, const ListArguments& wanted) {
  const Client& client = *command->client;
  const bool is_json = command->arguments.format == OutputFormat::kJson;
  size_t count = 0;
  const auto print = [&](const std::string& name) {
    if (is_json) std::cout << (count == 0 ? "[\"" : ",\"") << absl::Base64Escape(name) << '"';
    if (!is_json)
      std::cout << (command->arguments.hex ? HexEscaped(name) : base::Printable(name)) << "\n";
    ++count;
  };
  const std::string folder = FolderPrefix(wanted.prefix);
  // Skip a leading slash, or `ls` without a prefix would print only "/".
  const size_t from = wanted.recursive ? SIZE_MAX : std::max<size_t>(folder.size(), 1);
  // The name may also be that of a key. A user may have rights on only one of the two.
  if (folder != wanted.prefix)
    ListNames(client, RangeOf(wanted.prefix), SIZE_MAX, print).IgnoreError();
  absl::Status listed = ListNames(client, PrefixOf(folder), from, print);
  if (count == 1 && absl::IsPermissionDenied(listed))
    listed =
        Confirm(command->arguments, {"this user may not list " + GoQuoted(folder)}, Asks::kNever);
  if (listed.ok() && is_json) std::cout << (count == 0 ? "[]\n" : "]\n");
  if (listed.ok() && count == 0)
    listed = Confirm(command->arguments, IfUnused(client, folder), Asks::kNever);
  return listed.ok() ? kDone : Fail(listed, kFailed);
}

}  // namespace

void AddList(CLI::App* parent, Arguments* arguments) {
  const auto wanted = std::make_shared<ListArguments>();
  CLI::App* const app = AddVerb(parent, "ls", "Lists the keys and folders in a folder",
                                {With(RunList, wanted), kSimpleOrJson | kCautious}, arguments);
  app->add_option("prefix", wanted->prefix, "the folder (default: the top of the store)");
  app->add_flag("-r,-R,--recursive", wanted->recursive, "list the keys in its folders too");
  AddNote(app, "A folder ends with a slash. -w json prints an array of names in base64.");
  AddExamples(app, {"ls /shop/"});
}

}  // namespace client
