// SPDX-License-Identifier: Apache-2.0

#include "store/watch/new_watcher.h"

#include "absl/strings/str_cat.h"
#include "store/format/errors.h"

namespace store {

using etcdserverpb::WatchCreateRequest;

// No key means the first one, as in etcd.
std::string WatchedKey(const WatchCreateRequest& request) {
  return request.key().empty() ? std::string(1, '\0') : request.key();
}

// The index has a second copy of the range.
size_t MemoryOfWatcher(std::string_view key, std::string_view range_end) {
  constexpr size_t kIndexBytes = 128;
  return sizeof(Watcher) + kIndexBytes + 2 * (key.size() + range_end.size());
}

std::string RefusalOfWatcher(const WatchStream& stream, const WatchCreateRequest& request,
                             size_t watchers, size_t watchers_max) {
  if (request.start_revision() < 0) {
    return std::string(ErrorStatus(Error::kCompacted).message());
  }
  // Before the check for an empty range, as in etcd.
  std::string denied =
      stream.sink->WhyDenied(WatchedKey(request), request.range_end(), /*running=*/false);
  if (!denied.empty()) return denied;
  const std::string& end = request.range_end();
  const bool open_end = end.size() == 1 && end[0] == '\0';
  if (!end.empty() && !open_end && request.key() >= end) return "mvcc: watcher range is empty";
  if (request.watch_id() != 0 && stream.watchers.contains(request.watch_id())) {
    return "mvcc: duplicate watch ID provided on the WatchStream";
  }
  if (watchers >= watchers_max) {
    return absl::StrCat("datum: this member has ", watchers_max,
                        " watchers, which is the limit (--max-watchers)");
  }
  return "";
}

std::unique_ptr<Watcher> NewWatcher(WatchStream* stream, int64_t id,
                                    const WatchCreateRequest& request, int64_t newest) {
  auto watcher = std::make_unique<Watcher>(stream, id);
  watcher->key = WatchedKey(request);
  watcher->range_end = request.range_end();
  for (const int filter : request.filters()) {
    watcher->no_puts |= filter == WatchCreateRequest::NOPUT;
    watcher->no_deletes |= filter == WatchCreateRequest::NODELETE;
  }
  watcher->previous = request.prev_kv();
  watcher->fragment = request.fragment();
  watcher->progress_notify = request.progress_notify();
  watcher->next_revision = request.start_revision() == 0 ? newest + 1 : request.start_revision();
  return watcher;
}

}  // namespace store
