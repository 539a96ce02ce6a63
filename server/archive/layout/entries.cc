// SPDX-License-Identifier: Apache-2.0

#include "server/archive/layout/entries.h"

#include <array>
#include <memory>
#include <optional>
#include <utility>

#include "base/age/stream.h"
#include "base/status.h"
#include "proto/etcd/raft_internal.pb.h"
#include "server/archive/layout/chain.h"
#include "store/format/keys.h"
#include "store/format/state_format.h"

namespace server::archive {
namespace {

std::string BodyPrefix(const Link& link) {
  std::string prefix;
  store::AppendFixed64(&prefix, link.run_id());
  store::AppendFixed64(&prefix, link.end().index());
  return prefix;
}

base::BytesSink AppendTo(std::string* all) {
  return [all](std::string_view bytes) {
    all->append(bytes);
    return absl::OkStatus();
  };
}

// Returns the command without the key that signs tokens, or nothing if it carries no such key.
// Applying an empty key changes no state.
std::optional<std::string> WithoutTokenKey(const raft::Entry& entry) {
  // The tag of a put, a delete or a Txn has one byte. These are nearly all entries.
  const bool has_short_tag = entry.command.empty() || (entry.command[0] & 0x80) == 0;
  if (entry.kind != raft::EntryKind::kCommand || has_short_tag) return std::nullopt;
  etcdserverpb::InternalRaftRequest request;
  if (!request.ParseFromString(entry.command) || !request.has_authenticate()) return std::nullopt;
  request.mutable_authenticate()->Clear();
  return request.SerializeAsString();
}

absl::StatusOr<std::vector<raft::EntryRef>> DecodePlain(const Link& link, std::string_view bytes) {
  const std::string prefix = BodyPrefix(link);
  if (!bytes.starts_with(prefix)) return absl::DataLossError("its body belongs to another object");
  bytes.remove_prefix(prefix.size());
  std::vector<raft::EntryRef> entries;
  while (bytes.size() >= kEntryHeaderBytes) {
    const size_t length = store::DecodeFixed32(&bytes[9]);
    if (length > bytes.size() - kEntryHeaderBytes) break;
    auto entry = std::make_shared<raft::Entry>();
    entry->index = raft::Index(link.end().index() - link.entries() + 1 + entries.size());
    entry->term = raft::Term(store::DecodeFixed64(&bytes.front()));
    entry->kind = static_cast<raft::EntryKind>(bytes[8]);
    entry->command = bytes.substr(kEntryHeaderBytes, length);
    if (entry->kind > raft::kLastEntryKind)
      return base::NewerDataError("the archive has an entry of an unknown kind");
    if (entry->kind == raft::EntryKind::kFormat)
      RETURN_IF_ERROR(store::FormatOfEntry(*entry).status());
    bytes.remove_prefix(kEntryHeaderBytes + length);
    entries.push_back(std::move(entry));
  }
  if (bytes.empty() && entries.size() == link.entries()) return entries;
  return absl::DataLossError("its entries cannot be decoded");
}

absl::StatusOr<std::vector<raft::EntryRef>> DecodeEncrypted(
    const Link& link, std::string_view body, const std::vector<age::Identity>& identities) {
  std::string plain;
  plain.reserve(body.size());
  const auto decrypt = age::Decrypt(identities, AppendTo(&plain));
  RETURN_IF_ERROR(decrypt->Add(body));
  RETURN_IF_ERROR(decrypt->Finish());
  return DecodePlain(link, plain);
}

}  // namespace

absl::Status EncodeEntries(const Link& link, std::span<const raft::EntryRef> entries,
                           const std::vector<age::Recipient>& recipients, std::string* object) {
  size_t bytes = 0;
  for (const raft::EntryRef& entry : entries) bytes += kEntryHeaderBytes + entry->command.size();
  // With room for the encryption and for the header of the object.
  object->reserve(bytes + bytes / 1024 + kSealedBytesMax);
  const auto encrypt = age::Encrypt(recipients, AppendTo(object));
  RETURN_IF_ERROR(encrypt->Add(BodyPrefix(link)));
  for (const raft::EntryRef& entry : entries) {
    const std::optional<std::string> changed = WithoutTokenKey(*entry);
    const std::string& command = changed.has_value() ? *changed : entry->command;
    std::array<char, kEntryHeaderBytes> header{};
    store::EncodeFixed64(header.data(), entry->term.value());
    header[8] = static_cast<char>(entry->kind);
    store::EncodeFixed32(&header[9], static_cast<uint32_t>(command.size()));
    RETURN_IF_ERROR(encrypt->Add({header.data(), header.size()}));
    RETURN_IF_ERROR(encrypt->Add(command));
  }
  return encrypt->Finish();
}

absl::StatusOr<std::vector<raft::EntryRef>> DecodeEntries(
    const Link& link, std::string_view body, const std::vector<age::Identity>& identities) {
  if (link.entries() == 0) return std::vector<raft::EntryRef>();
  auto entries =
      link.encrypted() ? DecodeEncrypted(link, body, identities) : DecodePlain(link, body);
  RETURN_IF_ERROR(WithObjectName(LinkName(link.number()), entries.status()));
  return entries;
}

}  // namespace server::archive
