// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/admin/catalog.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/sha256.h"
#include "base/status.h"
#include "proto/console.pb.h"
#include "store/format/keys.h"

namespace nacos::admin {
namespace {

using datum::config::Change;
using datum::console::SessionResponse;

// To read over a gap of this size costs about as much as one more call.
constexpr size_t kGapBytesMax = 256 << 10;
// A selection is in memory three times: as entries, as JSON or an archive, and as the answer.
constexpr size_t kCopiesOfSelection = 3;

// Calls Folder first, because Session does not refuse an unknown client or an old token. After that
// refusal, a client with a password gets a new token.
absl::StatusOr<SessionResponse> SessionOfUser(const Client& client) {
  datum::console::FolderRequest probe;
  probe.set_prefix(kNamespacePrefix);
  probe.set_limit(1);
  RETURN_IF_ERROR(client.Ask<datum::console::FolderResponse>(kFolderMethod, probe).status());
  return client.Ask<SessionResponse>(kSessionMethod, datum::console::SessionRequest());
}

Keys Overlap(const Keys& a, const Keys& b) {
  return {std::max(a.from, b.from), std::min(a.end, b.end)};
}

absl::Status TooMuch(absl::string_view what, size_t limit, absl::string_view unit) {
  return absl::InvalidArgumentError(absl::StrCat("datum: the request ", what, " more than ", limit,
                                                 " ", unit, "; ask for less at a time"));
}

}  // namespace

Keys Keys::Below(const std::string& prefix) { return {prefix, store::EndOfPrefix(prefix)}; }

Keys Keys::OfNamespace(const std::string& tenant) {
  return Below(kConfigPrefix + NamespaceOf(tenant) + "/");
}

Catalog::Catalog(const Client* client, std::vector<Keys> readable)
    : client_(client),
      readable_(std::move(readable)),
      memory_(std::make_unique<rpc::MemoryClaim>(client->account())) {}

absl::StatusOr<Catalog> Catalog::Open(const Client& client) {
  const Keys all = Keys::Below("/nacos/");
  // If authentication is turned on meanwhile, the reads are refused.
  if (!client.backend().auth_enabled()) return Catalog(&client, {all});
  ASSIGN_OR_RETURN(const SessionResponse session, SessionOfUser(client));
  if (session.is_admin()) return Catalog(&client, {all});
  // The token has just ended. Fail, because the client would believe an empty list or export.
  if (session.user().empty()) {
    return absl::UnavailableError(
        "datum: users or rights have changed meanwhile; repeat the request");
  }
  std::vector<Keys> readable;
  for (const datum::console::KeyRange& range : session.readable()) {
    Keys keys = {range.key(), range.range_end()};
    if (keys.end.empty()) keys = Keys::Only(range.key());
    if (keys.end == std::string(1, '\0')) keys.end = all.end;
    keys = Overlap(keys, all);
    if (!keys.empty()) readable.push_back(std::move(keys));
  }
  return Catalog(&client, std::move(readable));
}

bool Catalog::MayRead(const Keys& keys) const {
  const auto part = std::ranges::upper_bound(readable_, keys.from, {}, &Keys::end);
  return part != readable_.end() && part->from <= keys.from && keys.end <= part->end;
}

absl::Status Catalog::Scan(const Keys& keys, bool with_values,
                           absl::FunctionRef<absl::Status(Change&)> visit) {
  for (const Keys& readable : readable_) {
    const Keys part = Overlap(keys, readable);
    if (part.empty()) continue;
    datum::config::ReadRequest request;
    request.set_key(part.from);
    request.set_range_end(part.end);
    request.set_keys_only(!with_values);
    do {
      if (++calls_ > kCallsMax) return TooMuch("needs", kCallsMax, "reads");
      if (revision_ != 0) request.mutable_at()->set_revision(revision_);
      ASSIGN_OR_RETURN(auto page, client_->Ask<datum::config::ReadResponse>(kReadMethod, request));
      if (!page.unknown_keys().empty() || page.lacks_deleted_keys()) {
        return absl::UnavailableError("datum: a compaction has overtaken the request; repeat it");
      }
      revision_ = page.revision();
      for (Change& datum : *page.mutable_datums()) {
        bytes_ += datum.key().size() + datum.value().size();
        if (++keys_ > kKeysMax) return TooMuch("reads", kKeysMax, "keys");
        if (bytes_ > kBytesMax) return TooMuch("reads", kBytesMax, "bytes");
        RETURN_IF_ERROR(visit(datum));
      }
      request.set_page(page.next());
    } while (!request.page().empty());
  }
  return absl::OkStatus();
}

absl::Status Catalog::ScanEntries(const Keys& keys, bool with_values,
                                  absl::FunctionRef<absl::Status(Entry&)> visit) {
  // An entry is visited only at the next content, because its +meta key may still follow.
  std::optional<Entry> last;
  RETURN_IF_ERROR(Scan(keys, with_values, [&](Change& datum) {
    if (std::optional<ConfigId> id = ConfigId::OfKey(datum.key())) {
      if (!MayRead(Keys::OfConfig(datum.key()))) return absl::OkStatus();
      if (last.has_value()) RETURN_IF_ERROR(visit(*last));
      last = Entry{.id = *std::move(id), .content = std::move(datum)};
    } else if (with_values && last.has_value() &&
               datum.key() == last->content.key() + kMetaSuffix) {
      last->meta = Meta::Decode(datum.value());
    }
    return absl::OkStatus();
  }));
  return last.has_value() ? visit(*last) : absl::OkStatus();
}

// If the names are enough to choose, only the values of the chosen ones are read, in a second pass.
absl::StatusOr<Selected> Catalog::Select(const Selection& selection) {
  const auto is_selected = [&](const Keys& keys) { return !Overlap(keys, selection.keys).empty(); };
  if (std::ranges::none_of(readable_, is_selected)) return NoRight();
  Selected selected;
  size_t bytes = 0;
  const auto take = [&](Entry& entry) {
    if (!selection.returns_content) std::string().swap(*entry.content.mutable_value());
    bytes += entry.content.key().size() + entry.content.value().size() + entry.meta.Encode().size();
    if (bytes > selection.bytes_max) return TooMuch("selects", selection.bytes_max, "bytes");
    if (selected.entries.size() == kEntriesMax) {
      return TooMuch("selects", kEntriesMax, "configurations");
    }
    RETURN_IF_ERROR(memory_->TrySet(kCopiesOfSelection * bytes));
    selected.entries.push_back(std::move(entry));
    return absl::OkStatus();
  };
  std::vector<Keys> spans;
  size_t gap_bytes = 0;
  RETURN_IF_ERROR(ScanEntries(selection.keys, selection.needs_values, [&](Entry& entry) {
    const std::string& key = entry.content.key();
    if (!selection.matches(entry)) {
      gap_bytes += key.size() + static_cast<size_t>(entry.content.value_size());
      return absl::OkStatus();
    }
    const size_t index = selected.matches++;
    if (index % Selected::kMarkEvery == 0) selected.marks.push_back(key);
    if (index < selection.skip || index - selection.skip >= selection.take) return absl::OkStatus();
    if (selection.needs_values) return take(entry);
    if (std::exchange(gap_bytes, 0) > kGapBytesMax || spans.empty()) spans.push_back({key});
    spans.back().end = EndOfConfig(key);
    return absl::OkStatus();
  }));
  for (const Keys& span : spans) {
    RETURN_IF_ERROR(ScanEntries(span, /*with_values=*/true, [&](Entry& entry) {
      return selection.matches(entry) ? take(entry) : absl::OkStatus();
    }));
  }
  return selected;
}

absl::Status NoRight() { return absl::PermissionDeniedError("authorization failed!"); }

int64_t NumberOf(std::string_view key) {
  base::Sha256 hash;
  hash.Add(key);
  uint64_t number = 0;
  for (const char byte : hash.Finish().substr(0, sizeof number)) {
    number = number << 8 | static_cast<unsigned char>(byte);
  }
  return static_cast<int64_t>(number >> 11);
}

}  // namespace nacos::admin
