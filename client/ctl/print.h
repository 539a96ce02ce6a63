// SPDX-License-Identifier: Apache-2.0
//
// print.h: prints responses exactly as etcdctl 3.7 does. With -w table, a response for which
// etcdctl has no table is printed in the simple format.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <memory>
#include <ostream>
#include <string>
#include <vector>

#include "client/ctl/arguments.h"
#include "proto/etcd/rpc.pb.h"

namespace client {

struct EndpointHealth {
  std::string endpoint;
  bool healthy = false;
  std::string took;
  std::string error;
};

struct EndpointStatus {
  std::string endpoint;
  etcdserverpb::StatusResponse status;
};

struct EndpointHash {
  std::string endpoint;
  etcdserverpb::HashKVResponse hash;
};

// The content of a backup, as etcdutl shows it.
struct SnapshotCells {
  uint32_t hash = 0;
  int64_t revision = 0;
  uint64_t total_keys = 0;
  uint64_t bytes = 0;
  std::string version;
};

class Printer {
 public:
  virtual ~Printer() = default;
  virtual void Get(const etcdserverpb::RangeResponse& response) = 0;
  virtual void Put(const etcdserverpb::PutResponse& response) = 0;
  virtual void Delete(const etcdserverpb::DeleteRangeResponse& response) = 0;
  virtual void Txn(const etcdserverpb::TxnResponse& response) = 0;
  virtual void Members(const etcdserverpb::MemberListResponse& response) = 0;
  // For membership changes. The simple format is `sentence`, the others show the response.
  virtual void Changed(const std::string& sentence, const google::protobuf::Message& response) = 0;
  virtual void Health(const std::vector<EndpointHealth>& healths) = 0;
  virtual void Status(const std::vector<EndpointStatus>& statuses) = 0;
  virtual void LeaseGranted(const etcdserverpb::LeaseGrantResponse& response) = 0;
  virtual void LeaseRevoked(int64_t id, const etcdserverpb::LeaseRevokeResponse& response) = 0;
  virtual void LeaseKept(const etcdserverpb::LeaseKeepAliveResponse& response) = 0;
  virtual void LeaseTime(const etcdserverpb::LeaseTimeToLiveResponse& response, bool with_keys) = 0;
  virtual void Leases(const etcdserverpb::LeaseLeasesResponse& response) = 0;
  virtual void Watch(const etcdserverpb::WatchResponse& response) = 0;
  virtual void Alarms(const etcdserverpb::AlarmResponse& response) = 0;
  virtual void Hashes(const std::vector<EndpointHash>& hashes) = 0;
  virtual void Snapshot(const SnapshotCells& snapshot) = 0;
};

bool OutputIsTerminal();

struct PrintOptions {
  OutputFormat format = OutputFormat::kSimple;
  bool hex = false;
  bool value_only = false;
  bool with_writer = false;
  // On a terminal, the simple format escapes control characters in names. Scripts get the bytes, as
  // from etcdctl. So does everybody for the keys and values that were asked for.
  bool terminal = OutputIsTerminal();

  std::string Name(const std::string& name) const;
};

// Prints the header of a response as -w fields does.
void PrintHeader(const etcdserverpb::ResponseHeader& header, bool hex, std::ostream* out);

// Writes responses to *out and errors to *err. Both must outlive the printer.
std::unique_ptr<Printer> MakePrinter(const PrintOptions& options, std::ostream* out,
                                     std::ostream* err);

}  // namespace client
