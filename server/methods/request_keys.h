// SPDX-License-Identifier: Apache-2.0
//
// request_keys.h: which keys a request concerns, and how a declaration (method.h) says that.

#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "google/protobuf/arena.h"
#include "google/protobuf/message.h"
#include "store/format/keys.h"

namespace server {

class RequestKeys;

// Finds the keys in requests of one type.
struct KeyFinder {
  const google::protobuf::Message& (*empty_request)() = nullptr;
  void (*find)(const google::protobuf::Message& request, RequestKeys* keys) = nullptr;
};

class RequestKeys {
 public:
  // Requires: `request` has the finder's type.
  RequestKeys(const KeyFinder& finder, const google::protobuf::Message& request);
  // A request that cannot be decoded has no keys.
  RequestKeys(const KeyFinder& finder, const std::string& encoded);

  bool empty() const { return ranges_.empty(); }
  // True if any of the keys can have this prefix.
  bool Touch(std::string_view prefix) const;

  // For finders. The texts are copied. `range_end` is as in etcd's requests.
  void AddRange(std::string_view key, std::string_view range_end);
  void AddRangeOf(const auto& message) { AddRange(message.key(), message.range_end()); }
  void AddKey(std::string_view key) { AddRange(key, ""); }
  void AddPrefix(std::string_view prefix);

 private:
  std::string_view Keep(std::string_view text);
  void Sort();

  // Has the texts into which the ranges point.
  google::protobuf::Arena arena_;
  // Sorted by their beginnings, so that a large Txn is not read again for each limit. Each is
  // extended to the farthest end of the ranges before it.
  std::vector<store::KeyRange> ranges_;
};

inline constexpr KeyFinder kNoKeys;

// The keys that the function `Add` adds.
template <typename Request, void (*Add)(const Request&, RequestKeys*)>
inline constexpr KeyFinder kKeysBy = {
    []() -> const google::protobuf::Message& { return Request::default_instance(); },
    [](const google::protobuf::Message& request, RequestKeys* keys) {
      Add(static_cast<const Request&>(request), keys);
    }};

// The usual cases: the field `key`, the fields `key` and `range_end`, and the field `prefix`.
void AddKeyField(const auto& request, RequestKeys* keys) { keys->AddKey(request.key()); }
void AddRangeFields(const auto& request, RequestKeys* keys) { keys->AddRangeOf(request); }
void AddPrefixField(const auto& request, RequestKeys* keys) { keys->AddPrefix(request.prefix()); }
template <typename Request>
inline constexpr KeyFinder kKeyOf = kKeysBy<Request, AddKeyField<Request>>;
template <typename Request>
inline constexpr KeyFinder kRangeOf = kKeysBy<Request, AddRangeFields<Request>>;
template <typename Request>
inline constexpr KeyFinder kPrefixOf = kKeysBy<Request, AddPrefixField<Request>>;

}  // namespace server
