// SPDX-License-Identifier: Apache-2.0

#include "server/methods/method_registry.h"

#include <set>
#include <string>
#include <type_traits>

#include "gtest/gtest.h"
#include "tests/unit/server/auth/all_methods.h"
#include "tests/unit/server/auth/guarded_member.h"
#include "tests/unit/server/open_method.h"

namespace server {
namespace {

static_assert(!std::is_default_constructible_v<decltype(Method::right)>);
static_assert(!std::is_default_constructible_v<decltype(Method::keys)>);

bool NamesKeys(const google::protobuf::Descriptor* type, int depth = 3) {
  for (int i = 0; type != nullptr && depth > 0 && i < type->field_count(); ++i) {
    const auto* const field = type->field(i);
    const std::set<std::string> names = {"key", "keys", "prefix", "prefixes", "name"};
    const bool is_bytes = field->type() == google::protobuf::FieldDescriptor::TYPE_BYTES;
    if (is_bytes && names.contains(field->name())) return true;
    if (NamesKeys(field->message_type(), depth - 1)) return true;
  }
  return false;
}

TEST(MethodRegistryTest, EachRpcIsDeclaredWithItsKeysAndARoute) {
  const GuardedMember member;
  std::set<std::string> without_route;
  for (const auto& [path, described] : ListMethods()) {
    ASSERT_TRUE(member.registry.methods().contains(path)) << path;
    const DeclaredMethod& method = member.registry.methods().at(path);
    EXPECT_EQ(method.keys->find != nullptr, NamesKeys(described->input_type())) << path;
    if (method.routes[0].empty()) without_route.insert(path);
    for (const char* secret : {"value", "password", "hashedPassword", "token", "text"}) {
      EXPECT_FALSE(method.audited_names.contains(secret)) << path << " shows " << secret;
    }
  }
  EXPECT_EQ(without_route, (std::set<std::string>{"/datum.format.ClusterFormat/Status",
                                                  "/datum.format.ClusterFormat/Upgrade",
                                                  "/etcdserverpb.KV/RangeStream"}));
}

TEST(MethodRegistryDeathTest, AWrongDeclarationEndsTheStart) {
  MethodRegistry registry;
  const auto add = [&](const Method& method) { registry.AddUnary(method, nullptr); };
  add(OpenMethod("/etcdserverpb.KV/Range", "/v3/kv/range"));
  EXPECT_DEATH(add(OpenMethod("/etcdserverpb.KV/Get")), "in no .proto file");
  EXPECT_DEATH(add(OpenMethod("/etcdserverpb.KV/Put", "/v3/kv/range")), "two methods");
  EXPECT_DEATH(add(OpenMethod("/datum.limits.Limits/List", "/v3/limits")), "must begin with");
  Method put = OpenMethod("/etcdserverpb.KV/Put");
  put.audited_fields = "key range_end";
  EXPECT_DEATH(add(put), "has no field range_end");
  put.keys = kRangeOf<etcdserverpb::RangeRequest>;
  EXPECT_DEATH(add(put), "keys of another request");
}

TEST(MethodRegistryDeathTest, NoHandlerMissesItsDeclarationOrAStep) {
  MethodRegistry registry;
  const auto add = [](rpc::Registry* handlers) { handlers->AddUnary("/a.B/C", nullptr); };
  EXPECT_DEATH(registry.AddService({}, add), "is not declared");
  registry.Wrap([](const Method&, MethodRegistry::Handler handler) { return handler; });
  EXPECT_DEATH(registry.AddUnary(OpenMethod("/etcdserverpb.KV/Put"), nullptr), "too late");
}

}  // namespace
}  // namespace server
