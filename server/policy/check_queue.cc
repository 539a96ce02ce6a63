// SPDX-License-Identifier: Apache-2.0

#include "server/policy/check_queue.h"

#include "absl/status/status.h"
#include "server/replica/errors.h"

namespace server::policy {

GoOn CheckQueue::Admit(size_t bytes, GoOn go_on) {
  bytes += kJobBytes;
  GoOn leave = [this, bytes, go_on = std::move(go_on)](const absl::Status& ready) {
    bytes_ -= bytes;
    go_on(ready);
  };
  // An empty queue takes a request of any size.
  const size_t before = bytes_.fetch_add(bytes);
  if (before == 0 || before + bytes <= kBytesMax) return leave;
  leave(ErrorStatus(WireError::kTooManyRequests));
  return nullptr;
}

void CheckQueue::Run(const rpc::Call& call, size_t bytes, GoOn go_on) {
  GoOn admitted = Admit(bytes, std::move(go_on));
  if (admitted) ContinueOn(threads_, gate_, gate_->DeadlineOf(call), std::move(admitted));
}

void CheckQueue::RunWhenCurrent(const rpc::Call& call, size_t bytes, GoOn go_on) {
  const GoOn admitted = Admit(bytes, std::move(go_on));
  if (!admitted) return;
  gate_->Read(call, /*serializable=*/false,
              [this, admitted, deadline = gate_->DeadlineOf(call)](const absl::Status& ready) {
                if (!ready.ok()) return admitted(ready);
                ContinueOn(threads_, gate_, deadline, admitted);
              });
}

}  // namespace server::policy
