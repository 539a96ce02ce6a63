// SPDX-License-Identifier: Apache-2.0
//
// stored.h: one configuration with its companions, and which content a client gets of it.

#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "common/nacos/json.h"
#include "common/nacos/layout.h"

namespace nacos {

// A client's address and tag, which choose the formal, beta or tag release for it.
struct Audience {
  std::string address;
  std::string tag;
};

struct Release {
  // Valid UTF-8, because clients compute the md5 of the text that they have decoded.
  std::string content;
  // Empty for an empty content, which counts as absent: clients disagree about its md5, and some
  // would ask for it without end.
  std::string md5;
  // The addresses that get a beta release.
  std::string ips;
  int64_t revision = 0;
  int64_t time_ms = 0;
  // `time_ms` as the text of the header Last-Modified. Only ConfigCache fills it.
  std::string http_time;
};

struct Stored {
  // Takes a datum of the configuration's range. `suffix` is what follows the key of the content.
  void Add(std::string_view suffix, std::string_view value, int64_t revision, int64_t time_ms);
  // Null if there is none. A beta goes before a tag, and a tag before the formal release.
  const Release* For(const Audience& audience) const;
  // Null if there is none.
  const Release* Find(std::string_view suffix) const;

  // By the suffix of their keys, which is empty for the formal release.
  std::map<std::string, Release, std::less<>> releases;
  Meta meta;
  int64_t meta_revision = 0;
};

// Adds the fields of a ConfigQueryResponse. Some clients need them all, also without a release.
void AddRelease(const Stored& stored, const Audience& audience, JsonObject* json);

}  // namespace nacos
