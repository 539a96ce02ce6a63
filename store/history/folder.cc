// SPDX-License-Identifier: Apache-2.0

#include "store/history/folder.h"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"
#include "store/history/reads.h"

namespace store {
namespace {

using datum::console::FolderEntry;
using datum::console::FolderRequest;
using datum::console::FolderResponse;

class Lister {
 public:
  Lister(const View* view, const FolderRequest* request, FolderResponse* response,
         absl::FunctionRef<bool()> is_late)
      : view_(*view),
        request_(*request),
        response_(*response),
        is_late_(is_late),
        from_(std::max(request->prefix(), request->page())) {}

  // Forbidden keys are never read, so neither `next` nor the duration of a call reveals them.
  absl::Status List(const KeySet& readable) {
    const std::string end = EndOfPrefix(request_.prefix());
    bool has_looked = false;
    for (const KeySpan& span : readable.spans()) {
      const bool ends_earlier = !span.open && (end.empty() || span.end < end);
      const KeyRange range = {std::max(from_, span.begin), ends_earlier ? span.end : end};
      if (range.empty()) continue;
      if (has_looked && is_late_()) {
        response_.set_next(std::string(range.begin));
        break;
      }
      has_looked = true;
      ASSIGN_OR_RETURN(const bool goes_on, ListRange(range));
      if (!goes_on) break;
    }
    return absl::OkStatus();
  }

 private:
  // False if nothing behind the range belongs to this page.
  absl::StatusOr<bool> ListRange(const KeyRange& range) {
    // This family has no values, so a seek loads little.
    const std::unique_ptr<Cursor> keys = view_.reader->NewCursor(Family::kPresence, range.end);
    for (keys->Seek(range.begin); keys->Valid();) {
      const std::string_view folder = FolderOf(keys->key());
      if (IsFull()) {
        response_.set_next(std::string(folder.empty() ? keys->key() : folder));
        return false;
      }
      if (folder.empty()) {
        RETURN_IF_ERROR(AddKey(keys->key()));
        keys->Next();
        continue;
      }
      Add(folder)->set_is_folder(true);
      // The folder may reach into later spans, which must not list it again.
      from_ = EndOfPrefix(folder);
      if (from_.empty()) return false;
      keys->Seek(from_);
    }
    RETURN_IF_ERROR(keys->status());
    return true;
  }

  // Empty if the key itself is an entry.
  std::string_view FolderOf(std::string_view key) const {
    const std::string& separator = request_.separator();
    if (separator.empty()) return {};
    const size_t at = key.find(separator, request_.prefix().size());
    return at == std::string_view::npos ? std::string_view() : key.substr(0, at + separator.size());
  }

  bool IsFull() const {
    const auto entries = static_cast<size_t>(response_.entries_size());
    return entries == PageSize(request_.limit(), 200, 1000) || bytes_ >= kPageBytes ||
           (entries > 0 && is_late_());
  }

  FolderEntry* Add(std::string_view key) {
    bytes_ += key.size();
    FolderEntry* const entry = response_.add_entries();
    entry->set_key(std::string(key));
    return entry;
  }

  absl::Status AddKey(std::string_view key) {
    const auto add = [&](const Datum& datum) {
      FolderEntry* const entry = Add(key);
      entry->set_mod_revision(datum.mod_revision.main);
      entry->set_lease(datum.lease);
      entry->set_value_size(static_cast<int64_t>(datum.value_bytes()));
    };
    return view_.keys().WithoutValues().Get(key, kNewest, add).status();
  }

  const View& view_;
  const FolderRequest& request_;
  FolderResponse& response_;
  const absl::FunctionRef<bool()> is_late_;
  // The keys below it are in earlier pages, or in folders of this page.
  std::string from_;
  size_t bytes_ = 0;
};

}  // namespace

absl::Status ReadFolder(const View& view, const Caller& caller, const FolderRequest& request,
                        FolderResponse* response, absl::FunctionRef<bool()> is_late) {
  const Access access(*view.auth, caller);
  ASSIGN_OR_RETURN(const KeySet* const readable, access.Readable());
  if (!request.page().empty() && !request.page().starts_with(request.prefix())) return BadPage();
  response->set_revision(view.numbers.revision);
  return Lister(&view, &request, response, is_late).List(*readable);
}

}  // namespace store
