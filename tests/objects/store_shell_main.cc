// SPDX-License-Identifier: Apache-2.0

// store_shell URL [instance]: lets tests/go/archive/objects call an ObjectStore. It reads one call
// from each line, and answers with one line: "OK" and the result, or the error.

#include <cstdint>
#include <fstream>
#include <future>
#include <iostream>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/pause.h"
#include "base/status.h"
#include "server/archive/objects/open_store.h"

namespace server::archive {
namespace {

std::string ContentOf(const std::string& path) {
  std::ostringstream bytes;
  bytes << std::ifstream(path).rdbuf();
  return bytes.str();
}

class Shell {
 public:
  explicit Shell(ObjectStore* store) : store_(store) {}

  absl::Status Call(const std::vector<std::string>& words, std::string* result) {
    const std::string& verb = words[0];
    const auto number = [&](size_t at) { return std::stoull(words[at]); };
    if (verb == "create") return store_->Create(words[1], ContentOf(words[2]));
    if (verb == "race") return Race(std::span(words).subspan(1), result);
    if (verb == "read") return Read(words[1], number(2), words[3]);
    if (verb == "read-at-once") return ReadAtOnce(words[1], number(2));
    if (verb == "add") return upload_->Add(ContentOf(words[1]));
    if (verb == "complete") return upload_->Complete();
    if (verb == "delete") return store_->Delete(std::span(words).subspan(1));
    if (verb == "tidy") return store_->DeleteUnfinished(std::chrono::seconds(number(1)));
    if (verb == "list") {
      ASSIGN_OR_RETURN(const auto objects, store_->List(words[1], words[2], number(3)));
      for (const auto& [name, bytes] : objects) absl::StrAppend(result, " ", name, ":", bytes);
    } else if (verb == "begin") {
      ASSIGN_OR_RETURN(upload_, store_->BeginUpload(words[1], number(2)));
    } else if (verb == "abandon") {
      upload_ = nullptr;
    } else if (verb == "cancel-soon") {
      cancel_ = std::async(std::launch::async, [this] {
        base::Pause(std::chrono::milliseconds(200));
        store_->Cancel();
      });
    } else {
      return absl::UnimplementedError(verb);
    }
    return absl::OkStatus();
  }

 private:
  absl::Status Read(const std::string& name, uint64_t bytes_max, const std::string& path) {
    std::ofstream file(path);
    return store_->Read(name, bytes_max, [&](std::string_view bytes) {
      return file << bytes << std::flush ? absl::OkStatus() : absl::UnavailableError("the sink");
    });
  }

  absl::Status ReadAtOnce(const std::string& name, size_t threads) {
    const auto read = [&] {
      return store_->Read(name, UINT64_MAX, [](std::string_view) { return absl::OkStatus(); });
    };
    std::vector<std::future<absl::Status>> calls(threads);
    for (auto& call : calls) call = std::async(std::launch::async, read);
    for (auto& call : calls) RETURN_IF_ERROR(call.get());
    return absl::OkStatus();
  }

  // Three threads create each object, with their numbers. The result has those that succeeded.
  absl::Status Race(std::span<const std::string> names, std::string* result) {
    constexpr size_t kWriters = 3;
    std::vector<std::future<absl::Status>> calls(kWriters * names.size());
    const auto create = [=, this](size_t i) {
      return store_->Create(names[i / kWriters], absl::StrCat(i));
    };
    for (size_t i = 0; i < calls.size(); ++i) calls[i] = std::async(std::launch::async, create, i);
    for (size_t i = 0; i < calls.size(); ++i) {
      const absl::Status created = calls[i].get();
      if (created.ok()) absl::StrAppend(result, " ", i);
      if (!absl::IsAlreadyExists(created)) RETURN_IF_ERROR(created);
    }
    return absl::OkStatus();
  }

  ObjectStore* const store_;
  std::unique_ptr<Upload> upload_;
  std::future<void> cancel_;
};

}  // namespace
}  // namespace server::archive

int main(int count, char** arguments) {
  const auto store = server::archive::OpenStore({arguments[1], count > 2});
  server::archive::Shell shell(store.ok() ? store->get() : nullptr);
  for (std::string line; std::getline(std::cin, line);) {
    std::string result;
    std::cout << (store.ok() ? shell.Call(absl::StrSplit(line, '\t'), &result) : store.status());
    std::cout << result << std::endl;
  }
}
