// SPDX-License-Identifier: Apache-2.0
//
// sync_fixture.h: runs an Installer on the real folder "live", with real commands. The test takes
// the place of the cluster and of the clock. It works in a new directory, and so do the commands.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <utility>

#include "base/time.h"
#include "client/ctl/applications/installer.h"
#include "client/ctl/files/child.h"
#include "gtest/gtest.h"

namespace client {

class SyncFixture : public testing::Test, private base::Clock {
 protected:
  // A program that notes what it loads, for Loaded. It cannot load a value with "bad", and loads
  // nothing while the file "down" exists.
  static constexpr char kReload[] =
      "[ ! -e down ] && ! grep -h bad live/* && echo $(cat live/*) >>loaded";
  static constexpr char kCheck[] = R"(! grep -rh typo "$DATUM_DIR")";

  SyncFixture() {
    EXPECT_NE(mkdtemp(home_.data()), nullptr);
    std::filesystem::current_path(home_);
    wanted_.timeout = absl::Minutes(2);
    keys_.revision = 1;
  }
  ~SyncFixture() override {
    std::cout.rdbuf(real_output_);
    std::cerr.rdbuf(real_errors_);
    if (HasFailure()) std::cout << "sync has printed:\n" << printed_.str();
    std::filesystem::current_path(outside_);
    std::filesystem::remove_all(home_);
  }

  // Begins a run. The earlier one ends without a word, as if it were killed.
  void Start() {
    installer_.reset();
    folder_.reset();
    folder_ = SyncedFolder::Open("live").value();
    installer_.emplace(wanted_, "/p/", folder_.get(), static_cast<const base::Clock*>(this));
    installer_->LeaveTrial();
  }

  // Each of these two makes a revision. The first one is 2.
  void Write(const Files& files) {
    ++keys_.revision;
    for (const auto& [name, value] : files) {
      keys_.datums["/p/" + name].set_value(value);
      keys_.datums["/p/" + name].set_mod_revision(keys_.revision);
    }
  }
  void Delete(const std::string& name) {
    ++keys_.revision;
    keys_.datums.erase("/p/" + name);
  }

  // These return the refusal in the report, which is empty after an acceptance.
  std::string Take() {
    installer_->Take(keys_);
    EXPECT_EQ(
        report().refusal().empty() ? report().accepted_revision() : report().refused_revision(),
        keys_.revision);
    EXPECT_EQ(report().refusal().empty(), report().refused_revision() == 0);
    return report().refusal();
  }
  std::string WriteAndTake(const Files& files) {
    Write(files);
    return Take();
  }
  std::string RunOnce() {
    Start();
    return Take();
  }

  // Moves the clock to the next retry, and returns the seconds until then. 0 if none comes.
  int AwaitRetry() {
    for (int seconds = 1; seconds <= 3600; ++seconds) {
      now_ += std::chrono::seconds(1);
      if (installer_->WantsRetry()) return seconds;
    }
    return 0;
  }

  static std::string Shell(const std::string& command) {
    const auto output = RunChild({.words = {"/bin/sh", "-ec", command},
                                  .timeout = absl::Minutes(2),
                                  .output_bytes_max = 9999});
    EXPECT_TRUE(output.ok()) << command << ": " << output.status();
    return output.value_or("");
  }
  static Files FilesIn(const std::string& folder) {
    return ReadFolder(folder, {}).value_or(Folder()).files;
  }
  static Files Live() { return FilesIn("live"); }
  // What the program has loaded since the last call. A comma ends each reload.
  static std::string Loaded() { return Shell("touch loaded; tr '\\n' , <loaded; rm loaded"); }
  // Both outputs since the last call.
  std::string Printed() {
    std::string text = printed_.str();
    printed_.str("");
    return text;
  }
  const datum::applications::ReportRequest& report() const { return installer_->report(); }

  SyncArguments wanted_;
  KeysAtMoment keys_;
  base::TimePoint now_;
  std::unique_ptr<SyncedFolder> folder_;
  std::optional<Installer> installer_;

 private:
  base::TimePoint Now() const override { return now_; }

  const std::filesystem::path outside_ = std::filesystem::current_path();
  std::string home_ = std::filesystem::absolute(testing::TempDir()) / "sync.XXXXXX";
  std::ostringstream printed_;
  std::streambuf* const real_output_ = std::cout.rdbuf(printed_.rdbuf());
  std::streambuf* const real_errors_ = std::cerr.rdbuf(printed_.rdbuf());
};

}  // namespace client
