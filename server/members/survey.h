// SPDX-License-Identifier: Apache-2.0
//
// survey.h: one question that each member answers about itself (docs/design/console.md).
//
// The member that gets a client's call asks all members at once: itself directly, and the others on
// their peer ports. It needs no leader and no quorum.
//
// Threads: Ask from any. Each survey has one thread, which answers and combines. So neither runs on
//          an event loop, and a survey that waits for the disk does not delay the others.
// Errors:  "too many requests" beyond the limits below. A member that fails is part of the result.

#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/thread_pool.h"
#include "base/time.h"
#include "base/utf8.h"
#include "proto/console.pb.h"
#include "rpc/client/unary_client.h"
#include "rpc/handler.h"
#include "server/members/peer_book.h"
#include "server/members/peer_transport.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"
#include "store/auth/auth_view.h"

namespace server {

inline constexpr size_t kReportTextBytesMax = 256;

// Makes any bytes fit for a string field. One invalid name would make a whole report undecodable.
inline std::string ValidText(std::string_view text) {
  return base::AsUtf8(text, kReportTextBytesMax);
}

inline int64_t WholeMs(base::Duration duration) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}

class Survey {
 public:
  // A member that has not answered by then is unreachable.
  static constexpr base::Duration kTimeout = std::chrono::milliseconds(700);
  // Calls of Ask that have not ended.
  static constexpr size_t kAskingMax = 32;

  // All pointers must outlive the survey.
  struct Parts {
    const State* state = nullptr;
    const PeerBook* book = nullptr;
    const PeerTransport* peers = nullptr;
    rpc::Dialer* dialer = nullptr;
    rpc::Registry* peer_registry = nullptr;
    const base::Clock* clock = nullptr;
    // This member by its flags, because its state may be lost or empty.
    Member self;
  };

  struct Reply {
    Member member;
    absl::StatusOr<std::string> answer = absl::UnknownError("not answered yet");
    // How long the answer has waited for the others.
    base::Duration age{};

    // Decodes the answer, or leaves `message` empty. Returns the member and its outcome.
    datum::console::Source Decode(google::protobuf::MessageLite* message) const;
  };

  // Gives this member's answer. It may call `done` later, on any thread.
  using Answer = std::function<void(const std::string& question, const rpc::UnaryDone& done)>;
  // Returns the encoded response for the client. `replies` are sorted by name.
  using Combine = std::function<std::string(const std::vector<Reply>& replies)>;

  // Adds `peer_method` to the peer port.
  Survey(Parts parts, const std::string& thread_name, std::string peer_method, Answer answer);

  void Ask(const std::string& question, Combine combine, rpc::UnaryDone done);
  // Asks only if the caller may read the range. `gate` must outlive the call.
  using CombineFor = std::function<std::string(const std::vector<Reply>&, const store::Access&)>;
  void AskForReader(const Gate* gate, const rpc::Call& call, const std::string& key,
                    const std::string& range_end, const std::string& question,
                    const CombineFor& combine, const rpc::UnaryDone& done);

  // Cancels the calls to other members. Requires: the dialer's loop still runs.
  void BeginStop() { clients_.Disconnect(); }
  // Requires: no call comes any more.
  void FinishStop() { thread_.Stop(); }

 private:
  struct Round;

  std::vector<Member> Members() const;
  void AnswerHere(std::string question, const rpc::UnaryDone& done);
  void Take(const std::shared_ptr<Round>& round, size_t place, absl::StatusOr<std::string> answer);
  void Finish(Round* round);

  const Parts parts_;
  const std::string peer_method_;
  const Answer answer_;
  std::atomic<size_t> asking_ = 0;
  rpc::UnaryClients clients_;
  // Declared last, because its jobs use the others.
  base::ThreadPool thread_;
};

}  // namespace server
