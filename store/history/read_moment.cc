// SPDX-License-Identifier: Apache-2.0

#include <optional>
#include <string>

#include "base/status.h"
#include "store/history/moment.h"
#include "store/history/reads.h"
#include "store/retention/records.h"

namespace store {
namespace {

using datum::config::ReadRequest;
using datum::config::ReadResponse;

constexpr int32_t kKeysMax = 10'000;

absl::Status ReadUncompacted(const View& view, const KeyRange& range, const ReadRequest& request,
                             ReadResponse* response) {
  const size_t size = PageSize(request.limit(), kKeysMax, kKeysMax);
  const int64_t at = response->revision() == view.numbers.revision ? kNewest : response->revision();
  size_t bytes = 0;
  const auto add = [&](std::string_view key, const Datum& datum) {
    if (static_cast<size_t>(response->datums_size()) == size || bytes >= kPageBytes) {
      response->set_next(std::string(key));
      return false;
    }
    datum::config::Change* const shown = response->add_datums();
    FillPut(key, datum, shown);
    if (request.keys_only()) shown->clear_value();
    bytes += shown->ByteSizeLong();
    return true;
  };
  return view.keys().WithoutValues(request.keys_only()).Scan(range, at, add);
}

absl::Status ReadCompacted(const View& view, const KeyRange& range, const ReadRequest& request,
                           ReadResponse* response) {
  using Kind = RetainedCursor::Kind;
  const size_t size = PageSize(request.limit(), kKeysMax, kKeysMax);
  const Revision at{response->revision(), INT32_MAX};
  size_t bytes = 0;
  RetainedCursor records(*view.reader, range);
  for (int32_t keys = 0; records.Valid(); ++keys) {
    const std::string key = records.key();
    const bool is_full = static_cast<size_t>(response->datums_size()) == size;
    if (is_full || bytes >= kPageBytes || keys == kKeysMax) {
      response->set_next(key);
      break;
    }
    if (records.revision() > at) records.Seek(key, at);
    const bool has_record = records.IsAt(key);
    if (has_record ? records.kind() == Kind::kGap : response->lacks_deleted_keys()) {
      response->add_unknown_keys(key);
      bytes += key.size();
    } else if (has_record && records.kind() == Kind::kPut) {
      ASSIGN_OR_RETURN(RetainedRecord record,
                       ReadRetained(*view.reader, records.revision(), !request.keys_only()));
      record.mutable_change()->clear_message();
      record.mutable_change()->clear_review();
      bytes += record.ByteSizeLong();
      response->add_datums()->Swap(record.mutable_change());
    }
    if (has_record) records.NextKey();
  }
  return records.status();
}

}  // namespace

absl::Status ReadMoment(const View& view, const Caller& caller, const ReadRequest& request,
                        ReadResponse* response) {
  RETURN_IF_ERROR(view.auth->CheckRead(caller, request.key(), request.range_end()));
  const KeyRange whole = KeyRangeOf(request.key(), request.range_end());
  ASSIGN_OR_RETURN(const int64_t revision, RevisionOfMoment(view, whole, request.at()));
  response->set_revision(revision);
  KeyRange rest = whole;
  if (!request.page().empty()) {
    if (!whole.Contains(request.page())) return BadPage();
    rest.begin = request.page();
  }
  if (rest.empty()) return absl::OkStatus();
  if (revision >= view.CompactRevisionOf(whole)) {
    return ReadUncompacted(view, rest, request, response);
  }
  const std::optional<int64_t> complete_from = CompleteFrom(*view.retention, whole);
  if (!complete_from.has_value()) return NotRetained(view, whole);
  response->set_lacks_deleted_keys(revision < *complete_from);
  return ReadCompacted(view, rest, request, response);
}

}  // namespace store
