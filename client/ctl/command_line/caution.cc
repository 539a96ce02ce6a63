// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/command_line/caution.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iostream>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/utf8.h"
#include "client/ctl/text.h"

namespace client {
namespace {

std::string ShellWord(const std::string& word) {
  const auto is_plain = [](char byte) {
    return absl::ascii_isalnum(byte) || absl::StrContains("-_./:,=@", byte);
  };
  if (!word.empty() && std::ranges::all_of(word, is_plain)) return word;
  if (base::Printable(word) != word) return "$'" + HexEscaped(word) + "'";
  return "'" + absl::StrReplaceAll(word, {{"'", "'\\''"}}) + "'";
}

auto ReadFirstKey(const Client& client, etcdserverpb::RangeRequest request) {
  request.set_limit(1);
  request.set_keys_only(true);
  return client.Range(request);
}

// Empty if the cluster does not tell.
std::optional<bool> HasKeys(const Client& client, const std::string& prefix) {
  const auto response = ReadFirstKey(client, PrefixOf(prefix));
  return response.ok() ? std::optional(!response->kvs().empty()) : std::nullopt;
}

std::string LikelyPrefix(const Client& client, const std::string& prefix) {
  const std::string other = prefix.starts_with('/') ? prefix.substr(1) : "/" + prefix;
  return !other.empty() && HasKeys(client, other) == true ? other : "";
}

Surprises IfSiblings(const Client& client, const std::string& prefix) {
  if (absl::ascii_ispunct(prefix.back())) return {};
  // The keys before the folder of that name, and those behind it.
  for (const auto& [key, end] : {std::pair(prefix + '\0', prefix + "/"),
                                 std::pair(PrefixEnd(prefix + "/"), PrefixEnd(prefix))}) {
    etcdserverpb::RangeRequest request = RangeOf(key);
    request.set_range_end(end);
    if (const auto found = ReadFirstKey(client, request); found.ok() && !found->kvs().empty()) {
      return {"the prefix has no slash at its end, so it includes " +
              GoQuoted(found->kvs(0).key())};
    }
  }
  return {};
}

std::string NoKeyHas(const std::string& prefix, const std::string& likely) {
  return absl::StrCat("no key has the prefix ", GoQuoted(prefix),
                      likely.empty() ? "" : ", but some have " + GoQuoted(likely));
}

}  // namespace

bool WillAsk(const Arguments& arguments, const Surprises& surprises, Asks asks) {
  return !arguments.yes && isatty(STDIN_FILENO) == 1 &&
         (surprises.empty() ? asks == Asks::kAlways : asks != Asks::kNever);
}

absl::Status Confirm(const Arguments& arguments, const Surprises& surprises, Asks asks,
                     const std::string& question) {
  for (const std::string& surprise : surprises) std::cerr << "Warning: " << surprise << "\n";
  if (arguments.strict && !arguments.yes && !surprises.empty()) {
    return absl::FailedPreconditionError(
        "nothing was written, because the strict mode stops at a warning. --yes goes on");
  }
  if (!WillAsk(arguments, surprises, asks)) return absl::OkStatus();
  std::cerr << question << " [y/N] " << std::flush;
  // A script whose output goes to a file must not seem to hang.
  if (isatty(STDERR_FILENO) != 1) {
    std::ofstream terminal("/dev/stdin");
    for (const std::string& surprise : surprises) terminal << "Warning: " << surprise << "\n";
    terminal << question << " [y/N] ";
  }
  std::string answer;
  std::getline(std::cin, answer);
  const bool agrees = absl::EqualsIgnoreCase(answer, "y") || absl::EqualsIgnoreCase(answer, "yes");
  return agrees ? absl::OkStatus() : absl::CancelledError("nothing was written");
}

void PrintUndo(const Arguments& arguments, const std::string& verb, const std::string& operand,
               std::vector<std::string> flags) {
  if (operand.starts_with('-')) {
    flags.insert(flags.end(), {"--", operand});
  } else {
    flags.insert(flags.begin(), operand);
  }
  std::string line = "To undo: datumctl";
  for (const std::string& flag : arguments.connection_flags) line += " " + ShellWord(flag);
  line += " " + verb;
  for (const std::string& word : flags) line += " " + ShellWord(word);
  std::cerr << line << "\n";
}

std::string Examples(const std::vector<std::string>& names, const std::string& noun) {
  constexpr size_t kShown = 3;
  std::string text = absl::StrCat(names.size(), " ", noun, names.size() == 1 ? " (" : "s (");
  for (size_t i = 0; i < std::min(names.size(), kShown); ++i) {
    absl::StrAppend(&text, i == 0 ? "" : ", ", GoQuoted(names[i]));
  }
  if (names.size() > kShown) absl::StrAppend(&text, " and ", names.size() - kShown, " more");
  return text + ")";
}

Surprises IfUnused(const Client& client, const std::string& prefix) {
  if (prefix.empty() || HasKeys(client, prefix) != false) return {};
  datum::config::HistoryRequest request;
  request.set_key(prefix);
  request.set_range_end(PrefixEnd(prefix));
  request.set_limit(1);
  do {
    const auto page = client.History(request);
    if (!page.ok() || !page->changes().empty()) return {};
    request.set_page(page->next());
  } while (!request.page().empty());
  return {NoKeyHas(prefix, LikelyPrefix(client, prefix))};
}

Surprises IfMistyped(const Client& client, const std::string& prefix) {
  if (prefix.empty()) return {};
  if (HasKeys(client, prefix) != false) return IfSiblings(client, prefix);
  if (base::Printable(prefix) != prefix || absl::StrContains(prefix + "/", " /")) {
    return {absl::StrCat("the new prefix ", GoQuoted(prefix), " has an invisible character")};
  }
  if (absl::StrContains(prefix, "//")) {
    return {absl::StrCat("a part of the new prefix ", GoQuoted(prefix), " is empty")};
  }
  const std::string likely = LikelyPrefix(client, prefix);
  return likely.empty() ? Surprises() : Surprises{NoKeyHas(prefix, likely)};
}

}  // namespace client
