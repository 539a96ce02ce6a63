// SPDX-License-Identifier: Apache-2.0
//
// catalog.h: scans the Nacos keys that one client may read, at one revision, for lists, exports and
// imports. It bounds the work of a request.
//
// Threads: one that may block.
// Errors:  those of Client::Ask, and InvalidArgument beyond a limit.

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "common/nacos/layout.h"
#include "proto/configuration.pb.h"
#include "rpc/client_memory.h"
#include "server/features/nacos/client.h"

namespace nacos::admin {

struct Keys {
  static Keys Below(const std::string& prefix);
  // `tenant` must be legal.
  static Keys OfNamespace(const std::string& tenant);
  // A content with its companions. Each request needs the right to all of these keys.
  static Keys OfConfig(std::string_view key) { return {std::string(key), EndOfConfig(key)}; }
  static Keys Only(const std::string& key) { return {key, key + '\0'}; }

  bool empty() const { return from >= end; }

  std::string from;
  std::string end;
};

struct Entry {
  // Its tenant is never empty.
  ConfigId id;
  datum::config::Change content;
  Meta meta;
};

struct Selection {
  Keys keys;
  // Sees the content and the metadata only with `needs_values`.
  std::function<bool(const Entry&)> matches = [](const Entry&) { return true; };
  bool needs_values = false;
  // Identifies the selection for Bookmarks. Equal texts mean equal `keys` and `matches`.
  std::string filters;
  // Which of the matches to return.
  size_t skip = 0;
  size_t take = SIZE_MAX;
  bool returns_content = true;
  size_t bytes_max = size_t{8} << 20;
};

struct Selected {
  static constexpr size_t kMarkEvery = 100;

  // Also counts the matches that are not in `entries`.
  size_t matches = 0;
  std::vector<Entry> entries;
  // The keys of the matches 0, kMarkEvery, and so on.
  std::vector<std::string> marks;
};

class Catalog {
 public:
  // These limit all scans of a catalog together.
  static constexpr size_t kKeysMax = 500'000;
  static constexpr size_t kBytesMax = size_t{256} << 20;
  static constexpr size_t kCallsMax = 2000;
  // This limits one selection.
  static constexpr size_t kEntriesMax = 50'000;

  // Refuses an unknown client while authentication is on. `client` must outlive the catalog.
  static absl::StatusOr<Catalog> Open(const Client& client);

  bool MayRead(const Keys& keys) const;
  const std::vector<Keys>& readable() const { return readable_; }
  // Leaves out the keys that the client may not read. `visit` may move from its argument.
  absl::Status Scan(const Keys& keys, bool with_values,
                    absl::FunctionRef<absl::Status(datum::config::Change&)> visit);
  // Refuses a client that may read none of the keys, because it would believe an empty result. The
  // result counts as the client's memory until the catalog ends.
  absl::StatusOr<Selected> Select(const Selection& selection);

 private:
  Catalog(const Client* client, std::vector<Keys> readable);

  absl::Status ScanEntries(const Keys& keys, bool with_values,
                           absl::FunctionRef<absl::Status(Entry&)> visit);

  const Client* client_;
  // Sorted, and within "/nacos/". They neither overlap nor touch.
  std::vector<Keys> readable_;
  std::unique_ptr<rpc::MemoryClaim> memory_;
  // 0 until the first read.
  int64_t revision_ = 0;
  size_t keys_ = 0;
  size_t bytes_ = 0;
  size_t calls_ = 0;
};

// PermissionDenied, with Nacos's message.
absl::Status NoRight();

// Nacos's `id` of a configuration: a hash of its key, because one revision can create many. It has
// 53 bits, which JavaScript keeps exact.
int64_t NumberOf(std::string_view key);

}  // namespace nacos::admin
