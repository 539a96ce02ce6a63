// SPDX-License-Identifier: Apache-2.0
//
// Runs every script in testdata/, and compares what the cores do with the text in the file.
//
//   # prose
//   command
//   ----
//   the events that it caused
//
// `interaction_test --rewrite DIR` writes the files again. Commit a changed transcript only if you
// understand why it has changed.

#include <filesystem>
#include <fstream>
#include <iostream>
#include <sstream>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/interaction/interaction.h"
#include "tests/unit/run_tests.h"

namespace interaction {
namespace {

std::string rewrite_directory;

std::string ReadFile(const std::filesystem::path& path) {
  std::ifstream in(path);
  std::ostringstream text;
  text << in.rdbuf();
  return text.str();
}

// Runs the script again. Returns it with the new results.
std::string Replay(const std::string& script) {
  Interaction interaction;
  std::istringstream in(script);
  std::ostringstream out;
  std::string line;
  std::vector<std::string> commands;
  const auto run = [&] {
    if (commands.empty()) return;
    for (const std::string& command : commands) out << command << "\n";
    out << "----\n";
    for (const std::string& command : commands) out << interaction.Run(command);
    out << "\n";
    commands.clear();
  };
  bool in_output = false;
  while (std::getline(in, line)) {
    if (line.empty()) {
      run();
      in_output = false;
    } else if (line == "----") {
      in_output = true;
    } else if (!in_output && line[0] == '#') {
      out << line << "\n";
    } else if (!in_output) {
      commands.push_back(line);
    }
  }
  run();
  return out.str();
}

std::vector<std::filesystem::path> Scripts(const std::string& directory) {
  std::vector<std::filesystem::path> paths;
  for (const auto& file : std::filesystem::directory_iterator(directory)) {
    if (file.path().extension() == ".txt") paths.push_back(file.path());
  }
  std::sort(paths.begin(), paths.end());
  return paths;
}

TEST(Interaction, EveryTranscriptIsUnchanged) {
  const std::vector<std::filesystem::path> scripts = Scripts("tests/interaction/testdata");
  ASSERT_GE(scripts.size(), 10u);
  for (const std::filesystem::path& path : scripts) {
    const std::string script = ReadFile(path);
    EXPECT_EQ(script, Replay(script)) << path << ": rewrite with tools/dev test --rewrite-golden";
  }
}

}  // namespace
}  // namespace interaction

int main(int argc, char** argv) {
  if (argc == 3 && std::string(argv[1]) == "--rewrite") {
    for (const auto& path : interaction::Scripts(argv[2])) {
      const std::string text = interaction::Replay(interaction::ReadFile(path));
      std::ofstream(path) << text;
      std::cout << "wrote " << path << std::endl;
    }
    return 0;
  }
  testing::InitGoogleTest(&argc, argv);
  return tests::RunTests();
}
