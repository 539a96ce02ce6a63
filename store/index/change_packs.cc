// SPDX-License-Identifier: Apache-2.0

#include "store/index/change_packs.h"

#include <algorithm>
#include <array>
#include <map>
#include <string>

#include "base/status.h"
#include "store/format/keys.h"

namespace store {
namespace {

constexpr int64_t kPackChanges = 16;
// The size of a block of RocksDB. A read of one change loads that much in any case.
constexpr size_t kPackBytesMax = 16 << 10;
constexpr size_t kLengthBytes = 4;

using Pack = std::array<std::string_view, kPackChanges>;

int64_t PlaceInPack(int64_t revision) { return revision & (kPackChanges - 1); }
std::string PackKey(int64_t revision) {
  return RevisionKey({revision | (kPackChanges - 1), 0}) + 'p';
}

// The size of the pack that begins with the first of `changes`. 0 if none begins there.
size_t PackBytes(std::span<const WriteOperation> changes) {
  if (changes.size() < kPackChanges) return 0;
  const int64_t first = DecodeRevision(changes.front().key.data()).main;
  if (PlaceInPack(first) != 0) return 0;
  size_t bytes = 0;
  for (int64_t i = 0; i < kPackChanges; ++i) {
    if (DecodeRevision(changes[i].key.data()) != Revision{first + i, 0}) return 0;
    bytes += kLengthBytes + changes[i].value.size();
  }
  return bytes <= kPackBytesMax ? bytes : 0;
}

absl::Status DecodePack(std::string_view bytes, Pack* pack) {
  for (std::string_view& change : *pack) {
    if (bytes.size() < kLengthBytes || bytes.size() - kLengthBytes < DecodeFixed32(bytes.data())) {
      return absl::DataLossError("a pack of changes is too short");
    }
    change = bytes.substr(kLengthBytes, DecodeFixed32(bytes.data()));
    bytes.remove_prefix(kLengthBytes + change.size());
  }
  return bytes.empty() ? absl::OkStatus() : absl::DataLossError("a pack of changes is too long");
}

// The key of a pack can be above `upper_bound` although some of its changes are below.
std::string BoundOfRecords(std::string_view upper_bound) {
  if (upper_bound.empty()) return {};
  return std::max(PackKey(DecodeRevision(upper_bound.data()).main) + '\0',
                  std::string(upper_bound));
}

class UnpackingCursor final : public Cursor {
 public:
  UnpackingCursor(const Reader& reader, std::string_view upper_bound)
      : upper_bound_(upper_bound),
        records_(reader.NewCursor(Family::kRevision, BoundOfRecords(upper_bound))) {}

  void Seek(std::string_view target) override {
    records_->Seek(target);
    EnterRecord();
    while (Valid() && (key() < target || IsErased())) Advance();
  }
  void Next() override {
    Advance();
    while (IsErased() && Valid()) Advance();
  }
  bool Valid() const override {
    return decoded_.ok() && records_->Valid() && (upper_bound_.empty() || key() < upper_bound_);
  }
  std::string_view key() const override {
    return in_pack_ ? std::string_view(key_, sizeof key_) : records_->key();
  }
  std::string_view value() const override {
    return in_pack_ ? pack_[PlaceInPack(revision_)] : records_->value();
  }
  absl::Status status() const override { return decoded_.ok() ? records_->status() : decoded_; }

 private:
  bool IsErased() const { return in_pack_ && value().empty(); }
  void Advance() {
    if (in_pack_ && PlaceInPack(revision_) < kPackChanges - 1) return MoveTo(revision_ + 1);
    records_->Next();
    EnterRecord();
  }
  void EnterRecord() {
    in_pack_ = records_->Valid() && records_->key().size() > kRevisionBytes;
    if (!in_pack_) return;
    decoded_.Update(DecodePack(records_->value(), &pack_));
    const int64_t last = DecodeRevision(records_->key().data()).main;
    MoveTo(last - PlaceInPack(last));
  }
  void MoveTo(int64_t revision) {
    revision_ = revision;
    EncodeRevision(key_, {revision, 0});
  }

  const std::string upper_bound_;
  const std::unique_ptr<Cursor> records_;
  absl::Status decoded_;
  bool in_pack_ = false;
  // Only in a pack: its changes, and the current one.
  Pack pack_;
  int64_t revision_ = 0;
  char key_[kRevisionBytes] = {};
};

}  // namespace

void PackChanges(std::span<const WriteOperation> changes, Arena* arena,
                 std::vector<WriteOperation>* records) {
  while (!changes.empty()) {
    const size_t bytes = PackBytes(changes);
    if (bytes == 0) {
      records->push_back(changes.front());
      changes = changes.subspan(1);
      continue;
    }
    const std::string key = PackKey(DecodeRevision(changes.front().key.data()).main);
    char* out = arena->Allocate(bytes);
    records->push_back({Family::kRevision, false, arena->Copy(key), {out, bytes}});
    for (const WriteOperation& change : changes.first(kPackChanges)) {
      EncodeFixed32(out, static_cast<uint32_t>(change.value.size()));
      out = std::copy(change.value.begin(), change.value.end(), out + kLengthBytes);
    }
    changes = changes.subspan(kPackChanges);
  }
}

absl::Status ReplaceChanges(const Reader& state, const std::map<Revision, std::string>& changes,
                            Arena* arena, std::vector<WriteOperation>* writes) {
  std::map<std::string, std::map<int64_t, std::string_view>> places_by_pack;
  for (const auto& [revision, bytes] : changes) {
    const std::string key = RevisionKey(revision);
    ASSIGN_OR_RETURN(const bool found, state.Get(Family::kRevision, key, [](std::string_view) {}));
    if (found) {
      writes->push_back({Family::kRevision, bytes.empty(), arena->Copy(key), arena->Copy(bytes)});
    } else if (revision.sub == 0) {
      places_by_pack[PackKey(revision.main)][PlaceInPack(revision.main)] = bytes;
    }
  }
  for (const auto& [key, places] : places_by_pack) {
    std::string stored;
    ASSIGN_OR_RETURN(const bool found, state.Get(Family::kRevision, key,
                                                 [&](std::string_view bytes) { stored = bytes; }));
    if (!found) continue;
    Pack pack;
    RETURN_IF_ERROR(DecodePack(stored, &pack));
    for (const auto& [place, bytes] : places) {
      if (!pack[place].empty()) pack[place] = bytes;
    }
    std::string rest;
    for (const std::string_view change : pack) {
      AppendFixed32(&rest, static_cast<uint32_t>(change.size()));
      rest += change;
    }
    if (rest.size() == kPackChanges * kLengthBytes) rest.clear();
    if (rest == stored) continue;
    writes->push_back({Family::kRevision, rest.empty(), arena->Copy(key), arena->Copy(rest)});
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> GetUnpacked(const Reader& reader, Family family, std::string_view key,
                                 OnValue on_value) {
  ASSIGN_OR_RETURN(bool found, reader.Get(family, key, on_value));
  if (found || family != Family::kRevision || key.empty()) return found;
  const Revision revision = DecodeRevision(key.data());
  if (revision.sub != 0) return false;
  absl::Status decoded;
  const auto unpack = [&](std::string_view bytes) {
    Pack pack;
    decoded = DecodePack(bytes, &pack);
    found = decoded.ok() && !pack[PlaceInPack(revision.main)].empty();
    if (found) on_value(pack[PlaceInPack(revision.main)]);
  };
  RETURN_IF_ERROR(reader.Get(family, PackKey(revision.main), unpack).status());
  RETURN_IF_ERROR(decoded);
  return found;
}

std::unique_ptr<Cursor> NewUnpackingCursor(const Reader& reader, Family family,
                                           std::string_view upper_bound) {
  if (family != Family::kRevision) return reader.NewCursor(family, upper_bound);
  return std::make_unique<UnpackingCursor>(reader, upper_bound);
}

}  // namespace store
