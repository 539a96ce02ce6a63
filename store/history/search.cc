// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <cstring>
#include <string>

#include "absl/strings/ascii.h"
#include "base/status.h"
#include "store/history/reads.h"

namespace store {
namespace {

using datum::config::SearchRequest;
using datum::config::SearchResponse;

// The work of one call.
constexpr int kKeysMax = 20'000;
constexpr size_t kBytesMax = 16 << 20;
// What an excerpt shows on each side of the text.
constexpr size_t kContextBytes = 60;

bool ContinuesCharacter(char byte) { return (static_cast<uint8_t>(byte) & 0xc0) == 0x80; }

class Searcher {
 public:
  Searcher(const SearchRequest* request, SearchResponse* response)
      : request_(*request), response_(*response), text_(request->text()) {
    if (request_.ignore_case()) absl::AsciiStrToLower(&text_);
  }

  // False if the key belongs to the next page.
  bool Look(std::string_view key, const Datum& datum) {
    const size_t size = PageSize(request_.limit(), 100, 1000);
    if (static_cast<size_t>(response_.hits_size()) == size ||
        response_.keys_searched() >= kKeysMax || bytes_ >= kBytesMax || hit_bytes_ >= kPageBytes) {
      response_.set_next(std::string(key));
      return false;
    }
    response_.set_keys_searched(response_.keys_searched() + 1);
    bytes_ += key.size() + datum.value.size();
    constexpr size_t kNone = std::string_view::npos;
    const size_t in_value =
        request_.scope() == SearchRequest::ONLY_NAMES ? kNone : Find(datum.value);
    const bool in_name = request_.scope() != SearchRequest::ONLY_VALUES && Find(key) != kNone;
    if (!in_name && in_value == kNone) return true;
    datum::config::Hit* const hit = response_.add_hits();
    hit->set_key(std::string(key));
    hit->set_mod_revision(datum.mod_revision.main);
    if (in_value != kNone) AddExcerpt(datum.value, in_value, hit);
    hit_bytes_ += hit->ByteSizeLong();
    return true;
  }

 private:
  size_t Find(std::string_view bytes) {
    if (bytes.size() < text_.size()) return std::string_view::npos;
    if (request_.ignore_case()) {
      lower_ = bytes;
      absl::AsciiStrToLower(&lower_);
      bytes = lower_;
    }
    // Unlike string_view::find, this takes linear time.
    const void* const found = memmem(bytes.data(), bytes.size(), text_.data(), text_.size());
    return found == nullptr ? std::string_view::npos
                            : static_cast<size_t>(static_cast<const char*>(found) - bytes.data());
  }

  void AddExcerpt(std::string_view value, size_t at, datum::config::Hit* hit) const {
    const std::string_view before = value.substr(0, at);
    hit->set_line(1 + std::ranges::count(before, '\n'));
    size_t begin = std::max(before.rfind('\n') + 1, at - std::min(at, kContextBytes));
    const size_t behind = at + text_.size();
    size_t end =
        std::min({value.find_first_of("\r\n", behind), behind + kContextBytes, value.size()});
    while (begin < at && ContinuesCharacter(value[begin])) ++begin;
    while (end > behind && end < value.size() && ContinuesCharacter(value[end])) --end;
    hit->set_excerpt(std::string(value.substr(begin, end - begin)));
  }

  const SearchRequest& request_;
  SearchResponse& response_;
  std::string text_;
  std::string lower_;
  size_t bytes_ = 0;
  size_t hit_bytes_ = 0;
};

}  // namespace

absl::Status Search(const View& view, const Caller& caller, const SearchRequest& request,
                    SearchResponse* response) {
  const Access access(*view.auth, caller);
  ASSIGN_OR_RETURN(const KeySet* const readable, access.Readable());
  if (!request.page().empty() && !request.page().starts_with(request.prefix())) return BadPage();
  const std::string& from = std::max(request.prefix(), request.page());
  const std::string end = EndOfPrefix(request.prefix());
  const KeySpace keys = view.keys().WithoutValues(request.scope() == SearchRequest::ONLY_NAMES);
  Searcher searcher(&request, response);
  const auto look = [&](std::string_view key, const Datum& datum) {
    return searcher.Look(key, datum);
  };
  // Forbidden keys are never read, so neither `next` nor the duration of a call reveals them.
  for (const KeySpan& span : readable->spans()) {
    const bool ends_earlier = !span.open && (end.empty() || span.end < end);
    RETURN_IF_ERROR(
        keys.Scan({std::max(from, span.begin), ends_earlier ? span.end : end}, kNewest, look));
    if (!response->next().empty()) break;
  }
  return absl::OkStatus();
}

}  // namespace store
