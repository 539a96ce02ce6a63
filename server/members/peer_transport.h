// SPDX-License-Identifier: Apache-2.0
//
// peer_transport.h: carries Raft messages between members, on two connections in each direction.
// One has the commands, so that heartbeats and votes never wait behind them.
//
// The metadata of a stream names the cluster, the sender with its data directory and address, and
// the receiver with its directory. The receiver refuses the stream if any of these is wrong. It
// also refuses a sender whose build is too old, or that was restored from another backup
// (peer_build.h), or whose trail has forked from its own.
//
// Threads: any. Errors: messages that cannot be sent are dropped. Each change of a connection is
//          logged once.

#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/metrics.h"
#include "base/time.h"
#include "raft/node/ports.h"
#include "rpc/client/send_stream.h"
#include "rpc/handler.h"
#include "server/config/config.h"
#include "server/members/peer_book.h"
#include "server/members/peer_build.h"
#include "store/ancestry/trail.h"

namespace server {

// The identity that this member sends to other members.
struct PeerIdentity {
  uint64_t cluster_id = 0;
  uint64_t self = 0;
  std::string data_dir_uuid;
  std::vector<std::string> peer_urls;
  // See PeerBuild.
  bool began_cluster = false;
};

// Measures the traffic between this member and a peer, since it became a peer.
struct PeerTraffic {
  base::Counter sent_bytes;
  // Messages that were dropped because the peer was not connected or did not read.
  base::Counter sent_failures;
  base::Counter received_bytes;
  // Messages that could not be decoded.
  base::Counter received_failures;
  // How often the connection to the peer has ended.
  base::Counter disconnects;
  base::Histogram round_trip{std::chrono::microseconds(100), 16};
};

class PeerTransport final : public raft::Transport {
 public:
  // Callbacks, which run on the threads of loops (rpc/net/loop.h). They must not block. Each may be
  // empty.
  struct Hooks {
    // Returns an error if this sender must be refused (server/replica/membership.h, CheckPeer).
    std::function<absl::Status(uint64_t from, const std::string& uuid)> check;
    // Returns the uuid of the data directory that is bound to the member. Empty if there is none.
    std::function<std::string(uint64_t peer)> uuid_of;
    // A member of this cluster has connected, and has sent its address.
    std::function<void(uint64_t from, const PeerPlace& address)> learn;
    // An open connection from or to that member has broken.
    std::function<void(uint64_t peer)> lost;
    // An attempt to connect to that member has failed for this reason. The member may have refused.
    std::function<void(uint64_t peer, const std::string& why)> refused;
    // Accepts members whose certificate is for other hosts than those of their URLs.
    bool any_certificate = false;
    // The format of this member's data directory. Other members must know it.
    std::function<base::Format()> format;
    // See store/backup/first_state.h.
    std::function<uint64_t()> first_state;
    // The trail of this member. SetPeers must be called after it has got a new term.
    std::function<store::Trail()> trail;
    std::function<bool(const store::Trail& theirs)> may_have_forked;
    std::function<bool()> is_learner;
    // A stream from that member is accepted. No message of it has been received yet.
    std::function<void(uint64_t from, const store::Trail& trail, bool is_learner)> accepted;
    // What that member's calendar shows. So a member knows the clocks before it serves a token.
    std::function<void(uint64_t from, int64_t time_ms)> clock_read;
  };

  // `clock` and `dialer` must outlive this object.
  PeerTransport(PeerIdentity identity, const base::Clock* clock, rpc::Dialer* dialer, Hooks hooks);
  ~PeerTransport() override;

  // Accepts the streams of other members, and calls `receive` for each message. This object must
  // outlive the transport of the registry.
  void Register(rpc::Registry* registry, std::function<void(std::string_view)> receive);

  // Connects to these peers, and ends the streams to all other members. Also ends the streams from
  // members that are not accepted any more (Hooks::check). Must not run on the dialer's
  // loop, or on two threads at a time.
  void SetPeers(const std::map<uint64_t, PeerPlace>& peers);
  // Ends the streams to all peers. Messages that are sent afterwards are dropped.
  void Disconnect();

  // Drops the message if the member is not one of the peers, or may be too old for it.
  void Send(raft::NodeId to, absl::Cord bytes, bool urgent) override;
  bool Reaches(raft::NodeId peer) const override;

  base::Format format() const { return hooks_.format ? hooks_.format() : base::kUnstatedFormat; }
  // The build that the member runs now. Empty if it is not connected.
  std::optional<PeerBuild> BuildOf(uint64_t peer) const;

  // The time at which the stream to that member was connected. Empty if it is disconnected.
  std::optional<base::TimePoint> ConnectedSince(uint64_t peer) const;
  // The uuid of the data directory that the member uses now. Empty if it is not connected.
  std::optional<std::string> IncomingUuid(uint64_t peer) const;
  // The "host:port" of the member. Empty if it is not one of the peers.
  std::string AddressOf(uint64_t peer) const;

  // Where each peer has last answered. That URL is tried after the registered ones, so a
  // cluster that needs the peer can still correct a mistyped update.
  std::map<uint64_t, std::string> last_urls() const;
  void set_last_urls(std::map<uint64_t, std::string> urls);
  bool IsAtFormerUrl(uint64_t peer) const;
  // If the peer is at a former URL, and this address is registered, new calls go there.
  void NoteAnswer(uint64_t peer, const std::string& address);
  // True if the peer refuses this member because of its trail.
  bool SeesFork(uint64_t peer) const;

  // For metrics, by member. Removed members are not in it.
  std::map<uint64_t, std::shared_ptr<const PeerTraffic>> traffic() const;

  const PeerIdentity& identity() const { return identity_; }
  // Returns an error unless the call comes from a member of this cluster.
  absl::Status CheckSender(const rpc::Call& call) const;
  // Returns a handler that first calls CheckSender. Every method on the peer URLs uses one of these
  // two functions, except introductions, because their callers have no id yet.
  rpc::UnaryHandler ForMembers(rpc::UnaryHandler handler) const;
  // The metadata that identifies this member in calls to that member.
  std::map<std::string, std::string> MetadataFor(uint64_t peer) const;

 private:
  struct Peer {
    uint64_t id = 0;
    // Guarded by mutex_.
    PeerPlace address;
    // Used by the reports of the stream, which come one at a time.
    bool reported = false;
    bool reported_connected = false;
    std::string reported_why;
    std::atomic<base::Duration::rep> connected_since{0};
    std::atomic<bool> sees_fork = false;
    std::shared_ptr<PeerTraffic> traffic;
    // The reports are those of `control`.
    std::unique_ptr<rpc::SendStream> control;
    std::unique_ptr<rpc::SendStream> data;

    void ConnectNow() const {
      control->ConnectNow();
      data->ConnectNow();
    }
    void Close() {
      control = nullptr;
      data = nullptr;
    }
  };
  struct Incoming {
    uint64_t from = 0;
    std::string uuid;
    std::weak_ptr<rpc::Stream> stream;
    PeerBuild build;
    store::Trail trail;
  };
  class Receiver;

  std::shared_ptr<Peer> Open(uint64_t id, const PeerPlace& address);
  // Requires: mutex_.
  std::vector<std::string> AddressesOf(const Peer& peer) const;
  // False if the address is not registered. Requires: mutex_.
  bool SetLastUrl(const Peer& peer, const std::string& address);
  rpc::SendStreamOptions StreamOptionsOf(const Peer& peer) const;
  std::shared_ptr<PeerTraffic> TrafficWith(uint64_t id);
  absl::Status CheckCertificate(const rpc::Call& call) const;
  // True if the member has said on an open stream that it knows this member's format.
  bool KnowsFormat(uint64_t peer) const;
  uint64_t first_state() const { return hooks_.first_state ? hooks_.first_state() : 0; }
  store::Trail trail() const { return hooks_.trail ? hooks_.trail() : store::Trail(); }
  absl::Status CheckTrail(uint64_t from, const store::Trail& theirs) const;
  void EndStreamsFrom(uint64_t peer) const;
  void Report(Peer* peer, bool connected, const std::string& detail);
  void EndUnwantedStreams();
  void Forget(const rpc::Stream* stream);
  void ConnectNow(uint64_t id) const;

  const PeerIdentity identity_;
  const base::Clock* const clock_;
  rpc::Dialer* const dialer_;
  const Hooks hooks_;

  mutable std::shared_mutex mutex_;
  std::map<uint64_t, std::shared_ptr<Peer>> peers_;
  std::map<uint64_t, std::shared_ptr<PeerTraffic>> traffic_;
  std::map<uint64_t, std::string> last_urls_;

  mutable std::mutex incoming_mutex_;
  std::map<const rpc::Stream*, Incoming> incoming_;
};

}  // namespace server
