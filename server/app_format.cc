// SPDX-License-Identifier: Apache-2.0
//
// The part of App that keeps the format of the data directory ahead of the data in it.

#include <string>
#include <utility>

#include "base/end_process.h"
#include "server/app.h"

namespace server {

void App::BookEntries(std::span<const raft::EntryRef> entries) {
  const base::Format before = storage_->directory->format();
  const absl::Status raised = storage_->RaiseFormatFor(entries);
  if (!raised.ok()) base::EndProcess(std::string(raised.message()));
  // After a change of the format, the streams of older members must end.
  if (book_.Append(entries) || storage_->directory->format() != before) keeper_.OnNews();
}

absl::Status App::AcceptSnapshot(base::Format format) {
  absl::Status known = base::CheckFormatKnown("the leader's snapshot", format);
  if (known.ok()) return storage_->directory->RaiseFormat(format);
  EndBecause(std::string(known.message()));
  return known;
}

ClusterFormat::Parts App::FormatParts() {
  return {.gate = &gate_,
          .format = [this] { return storage_->machine->format(); },
          .membership = [this] { return state_.membership(); },
          .directory_format = [this] { return storage_->directory->format(); },
          .build_of = [this](uint64_t id) { return peers_.BuildOf(id); },
          .publish =
              [this](std::string command, base::TimePoint deadline, raft::PublishDone done) {
                node_.PublishFormat(std::move(command), deadline, std::move(done));
              }};
}

}  // namespace server
