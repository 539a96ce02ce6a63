// SPDX-License-Identifier: Apache-2.0
//
// added_fields.h: an exchange whose response gets additional fields.
//
// Threads: as in rpc/http_handler.h.

#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "rpc/http_handler.h"

namespace server {

class AddedFields final : public rpc::HttpExchange {
 public:
  AddedFields(std::shared_ptr<rpc::HttpExchange> exchange, rpc::HttpFields added)
      : exchange_(std::move(exchange)), added_(std::move(added)) {}

  void Begin(int status, rpc::HttpFields fields, std::optional<size_t> length) override {
    fields.insert(fields.end(), added_.begin(), added_.end());
    exchange_->Begin(status, std::move(fields), length);
  }

  const rpc::HttpRequest& request() const override { return exchange_->request(); }
  std::optional<std::string_view> Metadata(std::string_view name) const override {
    return exchange_->Metadata(name);
  }
  base::TimePoint deadline() const override { return exchange_->deadline(); }
  std::string peer() const override { return exchange_->peer(); }
  std::shared_ptr<const rpc::Certificate> certificate() const override {
    return exchange_->certificate();
  }
  bool cancelled() const override { return exchange_->cancelled(); }
  void WhenCancelled(std::function<void()> on_cancel) const override {
    exchange_->WhenCancelled(std::move(on_cancel));
  }
  std::shared_ptr<rpc::MemoryAccount> account() const override { return exchange_->account(); }
  void Hold(std::shared_ptr<const void> held) override { exchange_->Hold(std::move(held)); }
  size_t Write(std::string message) override { return exchange_->Write(std::move(message)); }
  void Finish(absl::Status status) override { exchange_->Finish(std::move(status)); }
  void Abort(absl::Status status) override { exchange_->Abort(std::move(status)); }
  void EndIfUnread() override { exchange_->EndIfUnread(); }

 private:
  const std::shared_ptr<rpc::HttpExchange> exchange_;
  const rpc::HttpFields added_;
};

}  // namespace server
