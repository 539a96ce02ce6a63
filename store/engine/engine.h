// SPDX-License-Identifier: Apache-2.0
//
// engine.h: an ordered key-value store with column families. It holds the state.
//
// Implementations: the server uses rocks_engine, and the simulator uses memory_engine. Tests
// compare the two. Engines do not interpret the records.
//
// Durability: a write stays in memory until the next flush, which covers all families. After a
// crash, the engine has the state of a finished flush. That state contains the same batches in all
// families. Later entries are applied again from the Raft log.
//
// Threads: any may read, write, flush and drop. Two threads must not write the same key at once.
// Errors:  if the disk refuses a write or flush, the process ends. If written data is missing or
//          changed, that is damage: the read that finds it returns DataLoss. The engine must not be
//          used any more then (damage()).

#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace store {

// The column families. docs/design/state.md describes them.
enum class Family : uint8_t {
  kDatum,
  kDeleted,
  kRevision,
  kKept,
  kPresence,
  kLease,
  kLeaseKey,
  kAuth,
  kApplied,
  // Format 3 adds these. An engine creates them with their first write, because older releases
  // cannot open a state that has them.
  kValue,
  kReplaced,
  // Format 4 adds this one.
  kRetained,
};
inline constexpr size_t kFamilyCount = 12;

constexpr size_t FamilyNumber(Family family) { return static_cast<size_t>(family); }
// The family's name on disk.
const char* FamilyName(Family family);

// Iterates over one family in the byte order of its keys. Must not outlive its reader. Threads: one
// at a time.
class Cursor {
 public:
  virtual ~Cursor() = default;

  // Moves to the first record at or after `target` and below the cursor's upper bound.
  virtual void Seek(std::string_view target) = 0;
  // Requires: Valid().
  virtual void Next() = 0;
  // False at the end and after an error. status() distinguishes the two.
  virtual bool Valid() const = 0;
  // The views are valid until the next Seek or Next. Requires: Valid().
  virtual std::string_view key() const = 0;
  virtual std::string_view value() const = 0;
  virtual absl::Status status() const = 0;
};

// Called with a value. The bytes are valid only during the call.
using OnValue = absl::FunctionRef<void(std::string_view)>;

// Something that can be read: the newest state of an engine, a view, or pending writes. Threads:
// any.
class Reader {
 public:
  virtual ~Reader() = default;

  // Calls `on_value` and returns true if `key` exists.
  virtual absl::StatusOr<bool> Get(Family family, std::string_view key, OnValue on_value) const = 0;
  // Iterates over the keys below `upper_bound`, or over all keys if it is empty. Call Seek first.
  virtual std::unique_ptr<Cursor> NewCursor(Family family, std::string_view upper_bound) const = 0;
};

// Bytes that several parts of a member keep without a copy.
using SharedBytes = std::shared_ptr<const std::string>;

// One write of a batch. The views must be valid until Write returns.
struct WriteOperation {
  Family family = Family::kDatum;
  bool is_delete = false;
  std::string_view key;
  std::string_view value;
  // If not null, `value` is most of these bytes.
  const SharedBytes* value_owner = nullptr;
};

// The result of Engine::ScrubStep.
struct Scrubbed {
  uint64_t bytes = 0;
  // All files have been read. The next step begins a new pass.
  bool ends_pass = true;
};

// Records with neighbouring keys that the engine stores together. To erase some, it must write the
// others again.
struct Extent {
  std::string first;
  std::string last;
  // The size of the values, without compression.
  uint64_t value_bytes = 0;
};

class Engine : public Reader {
 public:
  // Applies `operations` in order, all or none. They are durable after the next flush. Does nothing
  // if the engine is damaged.
  virtual void Write(std::span<const WriteOperation> operations) = 0;

  // Like Write, for very many operations. It is not atomic, so other writers wait only briefly.
  void WriteInParts(std::span<const WriteOperation> operations);

  // A view of the present state. Later writes do not change it, but DropKeysBelow,
  // DropValuesBelow and Erase may remove records from it. It may outlive the engine object, but not
  // its directory.
  virtual std::shared_ptr<const Reader> NewView() const = 0;

  // Promises: all earlier writes survive a crash, unless the engine is damaged.
  virtual void Flush() = 0;
  // While a cache above has all live values, the files of `value` need not be in the page cache.
  virtual void NoteValuesCached(bool are_cached) {}

  // DataLoss after a write, a flush or background work has found damage. Reads do not set it.
  virtual absl::Status damage() const = 0;
  // DataLoss if a file of the state is shorter than it should be. Checks all files.
  virtual absl::Status CheckFiles() const { return absl::OkStatus(); }
  // Reads about `bytes_max` more bytes of the state's files. DataLoss if a file does not match its
  // checksum. Threads: one at a time.
  virtual absl::StatusOr<Scrubbed> ScrubStep(uint64_t bytes_max) { return Scrubbed(); }

  // Called when another engine replaces this one. Ends background work; later flushes do nothing,
  // and the files may be deleted. Existing views and cursors can still be read.
  virtual void Retire() = 0;

  // Like Get, but reads the state as it would be after a crash at this moment.
  virtual absl::StatusOr<bool> GetPersisted(Family family, std::string_view key,
                                            OnValue on_value) const = 0;

  // Allows the engine to delete the records of `family` whose key (or value) is below `bound`. They
  // may disappear at once, later or never, also from views, and may reappear after a crash. The
  // bounds only grow. They are not stored: a new engine object has none. Requires: a flush since
  // these records became unnecessary.
  virtual void DropKeysBelow(Family family, std::string_view bound) = 0;
  virtual void DropValuesBelow(Family family, std::string_view bound) = 0;

  // The extents with all flushed records of `family`, ascending and without overlap.
  virtual absl::StatusOr<std::vector<Extent>> Extents(Family family) const = 0;
  // Removes these records durably, also from views, and frees their space. Returns false if some
  // are still there. Requires: `keys` ascend, are not empty, and are never written again.
  // Threads: one at a time, together with TidyStep.
  virtual absl::StatusOr<bool> Erase(Family family, std::span<const std::string> keys) = 0;
  // Frees the space of all overwritten records of `family`, unless its files are larger than
  // `room_bytes`. Threads: those of Erase.
  virtual void Compact(Family family, uint64_t room_bytes) {}
  // Frees the space of the deleted records of `family`. Returns false while older views can read
  // them, or while there is room neither for its `live_bytes` nor for a few of its files. It must
  // then be called again. Threads: those of Erase.
  virtual bool Sweep(Family family, uint64_t live_bytes, uint64_t room_bytes) { return true; }
  // Frees the space of dropped and deleted records, or merges small files. Needs at most about
  // `room_bytes` of free disk space. True if it has done something.
  virtual bool TidyStep(uint64_t room_bytes) { return false; }

  // Flushes, and copies the state to `directory`, which must not exist. Damage in the copy is
  // DataLoss, here or when SnapshotSource reads it.
  virtual absl::Status Checkpoint(const std::string& directory) = 0;

  // The size of the state on disk and in write buffers.
  virtual uint64_t PhysicalBytes() const = 0;
  // The approximate number of records in `family`. Exact only if no record was ever overwritten.
  virtual uint64_t EstimateRecords(Family family) const = 0;
  // The approximate size of the records from `begin` on and below `end`. An empty `end`: to the
  // end.
  virtual uint64_t EstimateBytes(Family family, std::string_view begin,
                                 std::string_view end) const = 0;
};

}  // namespace store
