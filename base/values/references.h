// SPDX-License-Identifier: Apache-2.0
//
// references.h: reads the files of a schema, and finds what each $ref means.
//
// Threads: one. Errors: InvalidArgument with the place and the cause; those of the loader.

#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/values/compiled_schema.h"

namespace values {

// RFC 3986, section 5.2. Neither has a fragment.
std::string ResolveAddress(const std::string& base, const std::string& reference);

struct AddressScope;

// A value in the text of a schema.
struct SchemaPlace {
  SchemaPlace Inner(const TreeNode::Child& child) const;
  // "line 2, /items: text"
  std::string Describe(absl::string_view text) const;
  absl::Status Error(absl::string_view cause) const {
    return absl::InvalidArgumentError(Describe(cause));
  }
  Draft draft() const;
  // The older drafts ignore all keywords beside $ref.
  bool IsOnlyReference() const { return draft() <= Draft::k7 && node->Find("$ref") != nullptr; }

  const TreeNode* node = nullptr;
  size_t line = 0;
  std::string path;
  AddressScope* scope = nullptr;
};

// What only the compiler needs of a resource.
struct AddressScope {
  Resource* resource = nullptr;
  std::string address;
  // The address by which its file was found. Empty for the first file.
  std::string file;
  SchemaPlace root;
  std::map<std::string, SchemaPlace> anchors;
};

class References {
 public:
  // Both must outlive this.
  References(CompiledSchema* schema, const Schema::Loader* load) : schema_(schema), load_(*load) {}

  // Takes one schema or a bundle, and returns the root.
  absl::StatusOr<SchemaPlace> Open(std::string_view text);
  // `reference` is the value of a $ref.
  absl::StatusOr<SchemaPlace> Resolve(const SchemaPlace& reference);
  // The same place, in its own scope if it has an address.
  SchemaPlace Enter(SchemaPlace place) const;

  // Loading a file appends its dynamic anchors here. The compiler takes them out.
  std::vector<std::pair<std::string_view, SchemaPlace>> dynamic_anchors;

 private:
  absl::StatusOr<SchemaPlace> Parse(std::string_view text);
  absl::StatusOr<AddressScope*> AddFile(const std::string& address, SchemaPlace root, Draft draft);
  absl::StatusOr<AddressScope*> Find(const std::string& written, const AddressScope& from);
  absl::Status BeginScope(const std::string& base, const std::string& file, Draft draft,
                          SchemaPlace* place);
  absl::Status Index(SchemaPlace place);

  CompiledSchema* const schema_;
  const Schema::Loader& load_;
  // Null unless the schema is a bundle.
  const TreeNode* bundle_ = nullptr;
  size_t nodes_ = 0;
  std::deque<AddressScope> scopes_;
  std::map<std::string, AddressScope*> by_address_;
  std::map<const TreeNode*, AddressScope*> by_root_;
  std::set<const TreeNode*> indexed_;
};

}  // namespace values
