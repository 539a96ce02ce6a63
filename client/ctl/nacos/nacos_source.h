// SPDX-License-Identifier: Apache-2.0
//
// nacos_source.h: what an import takes from an export file or from a running Nacos.
//
// Threads: the main thread.

#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/ctl/arguments.h"
#include "client/ctl/nacos/running_nacos.h"
#include "common/nacos/exports/archive.h"

namespace client {

struct NacosArguments {
  // A file or a URL.
  std::string source;
  std::string namespace_id = "public";
  bool all_namespaces = false;
  // An empty filter matches everything.
  std::string group;
  std::string data_id;
  std::string policy = "abort";
  // The import ignores the environment's proxy, as earlier releases did.
  NacosServer nacos = {.timeout = absl::Seconds(60), .may_use_proxy = false, .may_try_root = true};
};

struct NacosSource {
  static absl::StatusOr<NacosSource> Read(const NacosArguments& wanted);

  // The md5 of each chosen configuration, by key. The values come from a running Nacos's list, so
  // that a configuration that its export lacks is noticed too.
  absl::StatusOr<std::map<std::string, std::string>> Md5sNow(const NacosArguments& wanted) const;

  std::vector<nacos::ArchivedConfig> configs;
  // The datums of the namespaces, by key. The default namespace has no key.
  std::map<std::string, std::string> namespaces;
  size_t content_bytes = 0;
  // What is not copied, each with its reason.
  std::vector<std::string> gaps;
  // The keys of the configurations for which Nacos has shown all metadata.
  std::set<std::string> shown;
  // Null for a file.
  std::unique_ptr<RunningNacos> running;
  std::set<std::string> exported_namespaces;
};

absl::Status CheckNacosNamespace(const std::string& id);

}  // namespace client
