// SPDX-License-Identifier: Apache-2.0
//
// etcd_snapshot.h: writes the store at one revision as a snapshot file that etcd's tools can read.
//
// The memory use does not depend on the size of the store (version_export.h). The store can be used
// meanwhile. Compactions keep the data of the snapshot until this object is destroyed.
//
// Threads: one at a time; any.
// Errors:  those of the engine's reads, and those of the disk with the temporary file; DataLoss if
//          the file would lack data.

#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/progress.h"
#include "store/backup/version_export.h"
#include "store/bolt/bolt_writer.h"
#include "store/kv/view.h"
#include "store/members/cluster_record.h"
#include "store/versions/key_space.h"

namespace store {

class EtcdSnapshot {
 public:
  struct Cluster {
    Membership membership;
    std::vector<Alarm> alarms;
    // For example "3.7.0".
    std::string version;
  };

  // Computes the layout of the file. Errors: also the first one of `on_progress`.
  static absl::StatusOr<std::unique_ptr<EtcdSnapshot>> Plan(std::shared_ptr<const View> view,
                                                            Cluster cluster,
                                                            const base::OnProgress& on_progress);

  // The size of the whole file.
  uint64_t bytes() const { return bytes_; }
  int64_t revision() const { return view_->numbers.revision; }
  // Errors: Cancelled if the sink refused more data.
  absl::Status Write(const bolt::Sink& sink);
  // Called with the error if Write finds that the state is damaged.
  void set_on_damage(std::function<void(const absl::Status&)> on_damage) {
    on_damage_ = std::move(on_damage);
  }

 private:
  EtcdSnapshot(std::shared_ptr<const View> view, Cluster cluster,
               const base::OnProgress& on_progress);

  void AddBuckets();
  // For the result of a function that fills a bucket. Keeps its error.
  bool Filled(const absl::Status& status);
  bool FillLeases(bolt::TreeWriter* tree);
  bool FillAuth(bolt::TreeWriter* tree, const std::string& prefix);
  // What only Datum reads.
  absl::Status AddOwnBuckets();
  void AddMeta();

  const std::shared_ptr<const View> view_;
  const Cluster cluster_;
  VersionExport versions_;
  bolt::FileWriter file_;
  uint64_t bytes_ = 0;
  absl::Status failed_;
  std::function<void(const absl::Status&)> on_damage_;
};

}  // namespace store
