// SPDX-License-Identifier: Apache-2.0

#include "base/thread_pool.h"

namespace base {

ThreadPool::ThreadPool(const std::string& name, size_t threads, size_t jobs_max) : jobs_(jobs_max) {
  for (size_t i = 0; i < threads; ++i) threads_.emplace_back(name, [this] { jobs_.Run(); });
}

ThreadPool::~ThreadPool() { Stop(); }

void ThreadPool::Stop() {
  jobs_.Stop();
  for (NamedThread& thread : threads_) thread.Join();
}

}  // namespace base
