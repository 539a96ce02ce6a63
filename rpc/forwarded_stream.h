// SPDX-License-Identifier: Apache-2.0
//
// forwarded_stream.h: a stream that passes everything to another one. Derived classes see what they
// override.
//
// Threads: those of the other stream.

#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "rpc/handler.h"

namespace rpc {

class ForwardedStream : public Stream {
 public:
  explicit ForwardedStream(std::shared_ptr<Stream> stream) : stream_(std::move(stream)) {}

  std::string_view method() const override { return stream_->method(); }
  std::optional<std::string_view> Metadata(std::string_view name) const override {
    return stream_->Metadata(name);
  }
  base::TimePoint deadline() const override { return stream_->deadline(); }
  std::string peer() const override { return stream_->peer(); }
  std::shared_ptr<const Certificate> certificate() const override { return stream_->certificate(); }
  bool cancelled() const override { return stream_->cancelled(); }
  void WhenCancelled(std::function<void()> on_cancel) const override {
    stream_->WhenCancelled(std::move(on_cancel));
  }
  std::shared_ptr<MemoryAccount> account() const override { return stream_->account(); }
  bool SendAway(base::TimePoint hold_until) const override { return stream_->SendAway(hold_until); }
  size_t Write(std::string message) override { return stream_->Write(std::move(message)); }
  size_t WriteShared(SharedMessage message) override {
    return stream_->WriteShared(std::move(message));
  }
  void Finish(absl::Status status) override { stream_->Finish(std::move(status)); }
  void Abort(absl::Status status) override { stream_->Abort(std::move(status)); }
  void EndIfUnread() override { stream_->EndIfUnread(); }

 private:
  const std::shared_ptr<Stream> stream_;
};

}  // namespace rpc
