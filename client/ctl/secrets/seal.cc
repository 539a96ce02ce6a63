// SPDX-License-Identifier: Apache-2.0
//
// datumctl seal, unseal and reseal.

#include <unistd.h>

#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/age/sealed.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/applications/waiting.h"
#include "client/ctl/commands.h"
#include "client/ctl/configuration/planned_write.h"
#include "client/ctl/files/folder.h"
#include "client/ctl/flags.h"
#include "client/ctl/password.h"
#include "client/ctl/secrets/recipients.h"
#include "client/ctl/text.h"
#include "client/request.h"

namespace client {
namespace {

// With armor, this fits into a request of the default size.
constexpr size_t kSecretBytesMax = 1 << 20;

struct SealArguments {
  std::string key;
  std::string recipients_file;
  std::string identity_file;
  std::string consistency = "l";
  bool prints = false;
};

absl::Status AboutKey(const std::string& key, const absl::Status& error) {
  return {error.code(), absl::StrCat(GoQuoted(key), ": ", error.message())};
}

absl::StatusOr<std::vector<age::Recipient>> RecipientsIn(const RecipientsByKey& all,
                                                         const std::string& key) {
  const auto found = all.find(key);
  if (found == all.end()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "no policy has recipients for ", GoQuoted(key),
        ". An administrator adds one with `datumctl policy set PREFIX --recipients-file FILE`"));
  }
  std::vector<age::Recipient> recipients;
  for (const std::string& text : found->second) {
    ASSIGN_OR_RETURN(recipients.emplace_back(), age::ParseRecipient(text));
  }
  return recipients;
}

absl::StatusOr<std::string> ReadSecret(const Arguments& arguments, const std::string& key) {
  if (isatty(STDIN_FILENO) != 0) return AskNewPassword(base::Printable(key));
  std::string plain(kSecretBytesMax + 1, '\0');
  plain.resize(static_cast<size_t>(std::cin.read(plain.data(), std::ssize(plain)).gcount()));
  if (plain.size() > kSecretBytesMax) return absl::InvalidArgumentError("a secret has up to 1 MiB");
  // The command before the pipe has probably failed.
  if (plain.empty()) return absl::InvalidArgumentError("the standard input is empty");
  if (age::IsSealed(plain))
    return absl::InvalidArgumentError("the input is sealed already. Write it with `datumctl put`");
  Surprises surprises;
  if (plain.find('\n') + 1 == plain.size())
    surprises.emplace_back(
        "the line end becomes a part of the secret. Unlike echo, printf %s adds none");
  if (plain.starts_with("\xef\xbb\xbf") || plain.starts_with("\xff\xfe"))
    surprises.emplace_back("the byte order mark becomes a part of the secret");
  RETURN_IF_ERROR(Confirm(arguments, surprises, Asks::kNever));
  return plain;
}

Exit RunSeal(Command* command, const SealArguments& wanted) {
  ASSIGN_OR_RETURN(auto recipients, age::ReadRecipients(wanted.recipients_file));
  if (recipients.empty()) {
    ASSIGN_OR_RETURN(const auto asked, AskRecipients(*command->client, {wanted.key}));
    ASSIGN_OR_RETURN(recipients, RecipientsIn(asked, wanted.key));
  }
  ASSIGN_OR_RETURN(const std::string plain, ReadSecret(command->arguments, wanted.key));
  ASSIGN_OR_RETURN(std::string sealed, age::Seal(recipients, plain));
  if (wanted.prints) {
    std::cout << sealed;
    return kDone;
  }
  ASSIGN_OR_RETURN(const auto present, ReadTargets(*command->client, RangeOf(wanted.key)));
  Plan plan(wanted.key, &present, /*owns_prefix=*/false);
  plan.Put(wanted.key, std::move(sealed), 0);
  return WriteAndWait(*command, &plan, command->arguments.keys.message, Asks::kIfSurprised);
}

Exit RunUnseal(Command* command, const SealArguments& wanted) {
  ASSIGN_OR_RETURN(const auto identities, age::ReadIdentities(wanted.identity_file));
  const std::optional<Moment>& at = command->arguments.keys.from;
  etcdserverpb::RangeRequest range = RangeOf(wanted.key);
  range.set_serializable(wanted.consistency == "s");
  ASSIGN_OR_RETURN(const auto found, at.has_value() ? RangeAt(*command->client, range, *at)
                                                    : command->client->Range(range));
  if (found.kvs().empty()) return absl::NotFoundError("no key " + GoQuoted(wanted.key));
  const absl::StatusOr<std::string> plain = age::Unseal(identities, found.kvs(0).value());
  if (!plain.ok()) return AboutKey(wanted.key, plain.status());
  std::cout << *plain << (OutputIsTerminal() && !plain->ends_with('\n') ? "\n" : "");
  return kDone;
}

// Returns the sealed ones of `values`, for today's recipients. The names begin after the prefix.
absl::StatusOr<Files> Reseal(const Command& command, const SealArguments& wanted,
                             const std::string& prefix, Files values) {
  ASSIGN_OR_RETURN(const auto identities, age::ReadIdentities(wanted.identity_file));
  std::erase_if(values, [](const auto& file) { return !age::IsSealed(file.second); });
  if (values.empty()) return absl::NotFoundError("found no sealed value. A folder needs --prefix");
  std::vector<std::string> keys;
  for (const auto& [name, value] : values) keys.push_back(prefix + name);
  ASSIGN_OR_RETURN(const auto asked, AskRecipients(*command.client, keys));
  std::vector<std::string> closed;
  for (auto& [name, value] : values) {
    ASSIGN_OR_RETURN(const auto recipients, RecipientsIn(asked, prefix + name));
    const absl::StatusOr<std::string> plain = age::Unseal(identities, value);
    if (!plain.ok()) return AboutKey(prefix + name, plain.status());
    ASSIGN_OR_RETURN(value, age::Seal(recipients, *plain));
    if (!age::Unseal(identities, value).ok()) closed.push_back(prefix + name);
  }
  if (closed.empty()) return values;
  RETURN_IF_ERROR(Confirm(command.arguments,
                          {"the identity file will no longer open " + Examples(closed, "secret")},
                          Asks::kIfSurprised));
  return values;
}

Exit ResealFolder(const Command& command, const SealArguments& wanted) {
  const PrefixArguments& keys = command.arguments.keys;
  if (keys.makes_proposal() || keys.waits() || !keys.bypass_reason.empty()) {
    return Fail(absl::InvalidArgumentError("this changes only files. `apply` writes their keys"),
                kBadUsage);
  }
  ASSIGN_OR_RETURN(Folder folder, ReadFolder(wanted.key, {}));
  ASSIGN_OR_RETURN(const Files files,
                   Reseal(command, wanted, FolderPrefix(*keys.prefix), std::move(folder.files)));
  ASSIGN_OR_RETURN(const auto writer, FolderWriter::Open(wanted.key));
  for (const auto& [name, content] : files) {
    const absl::Status written = keys.dry_run ? absl::OkStatus() : writer->Write(name, content);
    if (!written.ok()) return AboutKey(name, written);
    std::cout << "update " << base::Printable(name) << "\n";
  }
  return kDone;
}

Exit RunReseal(Command* command, const SealArguments& wanted) {
  const PrefixArguments& keys = command->arguments.keys;
  if (keys.prefix.has_value()) return ResealFolder(*command, wanted);
  if (wanted.key.empty()) return RefuseEmptyPrefix();
  const Client& client = *command->client;
  RETURN_IF_ERROR(FindClusterInCharge(client, wanted.key));
  ASSIGN_OR_RETURN(const auto present,
                   ReadPrefix(client, wanted.key, std::nullopt,
                              [](const auto& datum) { return age::IsSealed(datum.value()); }));
  Files values;
  for (const auto& [key, datum] : present.datums) values[key] = datum.value();
  ASSIGN_OR_RETURN(values, Reseal(*command, wanted, "", std::move(values)));
  Plan plan(wanted.key, &present, /*owns_prefix=*/false);
  for (auto& [key, value] : values) plan.Put(key, std::move(value), present.Find(key)->lease());
  return WriteAndWait(*command, &plan, keys.message.empty() ? "Reseal" : keys.message,
                      Asks::kIfSurprised);
}

}  // namespace

void AddSecretVerbs(CLI::App* parent, Arguments* arguments) {
  const auto wanted = std::make_shared<SealArguments>();
  PrefixArguments* const keys = &arguments->keys;
  CLI::App* const seal =
      AddVerb(parent, "seal", "Encrypts a secret, and writes it. Only for Datum",
              {With(RunSeal, wanted), kSimpleOrJson | kWritesMuch | kCautious}, arguments);
  seal->add_option("key", wanted->key, "the key")->required()->check(CheckNotBlank);
  seal->add_flag("--print", wanted->prints, "write nothing, but print the sealed value for git");
  AddRecipientsFile(seal, &wanted->recipients_file);
  // The cluster would not notice the recipients of another environment.
  seal->get_option("--recipients-file")->needs("--print");
  AddRolloutFlags(seal, keys);
  seal->callback([=] {
    if (!wanted->recipients_file.empty()) arguments->traits |= kOffline;
  });
  AddNote(seal,
          "Asks for the secret at a terminal. Otherwise the secret is the whole standard input.\n"
          "The key's policies name the recipients. With --print, a file can name them instead.");
  AddExamples(seal, {"seal /shop/secrets/db-password --wait"});

  CLI::App* const unseal = AddVerb(parent, "unseal", "Prints the plain text of a secret",
                                   {With(RunUnseal, wanted), kOnlySimple}, arguments);
  unseal->add_option("key", wanted->key, "the key")->required();
  unseal->add_option("--consistency", wanted->consistency, "l (linearizable) or s (serializable)")
      ->check(CLI::IsMember({"l", "s"}));
  AddWhen(unseal, "--at", &keys->from, "the secret as it was then");
  AddExamples(unseal, {"unseal /shop/secrets/db-password --identity-file shop.key"});

  CLI::App* const reseal =
      AddVerb(parent, "reseal", "Encrypts secrets for today's recipients. Only for Datum",
              {With(RunReseal, wanted), kSimpleOrJson | kWritesMuch | kCautious}, arguments);
  reseal->add_option("folder", wanted->key, "a folder. Without --prefix, this is the prefix")
      ->required();
  AddText(reseal, "--prefix", &keys->prefix, "the prefix of the folder's keys");
  AddRolloutFlags(reseal, keys);
  AddNote(reseal,
          "Writes the secrets of a prefix as one revision. With a folder, it changes only the\n"
          "files. Nothing changes if one secret cannot be opened.");
  AddExamples(reseal, {"reseal /shop/secrets/ --identity-file shop.key",
                       "reseal ./config --prefix /shop/ --identity-file shop.key"});
  for (CLI::App* const verb : {unseal, reseal}) {
    AddIdentityFile(verb, &wanted->identity_file);
    verb->get_option("--identity-file")->required()->check(CheckNotBlank);
  }
}

}  // namespace client
