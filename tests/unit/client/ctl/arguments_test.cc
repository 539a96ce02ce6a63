// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/arguments.h"

#include <string>
#include <vector>

#include "client/request.h"
#include "gtest/gtest.h"

namespace client {
namespace {

using Line = std::vector<std::string>;

Arguments Parsed(const Line& line) {
  const ParsedLine parsed = ParseCommandLine(line);
  EXPECT_TRUE(parsed.run) << parsed.error;
  return parsed.arguments;
}

TEST(DatumctlArguments, GlobalFlagsMayComeBeforeOrAfterTheVerb) {
  for (const Line& line : {Line{"--endpoints=a:1,b:2", "-w", "json", "get", "k"},
                           Line{"get", "k", "--endpoints=a:1,b:2", "--write-out=json"},
                           Line{"get", "--endpoints", "a:1,b:2", "k", "-w", "json"},
                           Line{"--endpoints=a:1", "--endpoints=b:2", "get", "k", "-w", "json"}}) {
    const Arguments arguments = Parsed(line);
    EXPECT_EQ(arguments.verb, Verb::kGet);
    EXPECT_EQ(arguments.get.key, "k");
    EXPECT_EQ(arguments.options.endpoints, (Line{"a:1", "b:2"}));
    EXPECT_EQ(arguments.format, OutputFormat::kJson);
  }
}

TEST(DatumctlArguments, EachCommandTakesEachSpellingOfAPrefix) {
  using PrefixIn = std::function<std::string(const Arguments&)>;
  const PrefixIn of_keys = [](const Arguments& one) { return one.keys.prefix.value_or(""); };
  const std::tuple<Line, Line, PrefixIn> commands[] = {
      {{"get"}, {}, [](const Arguments& one) { return one.get.prefix ? one.get.key : ""; }},
      {{"del"}, {}, [](const Arguments& one) { return one.del.prefix ? one.del.key : ""; }},
      {{"rollback"}, {"--to", "2"}, of_keys},
      {{"applications"}, {}, of_keys},
      {{"diff"}, {"--from", "2"}, of_keys},
      {{"apply", "."}, {"--dry-run"}, of_keys},
      {{"export", "."}, {}, of_keys}};
  for (const auto& [before, behind, prefix_in] : commands) {
    for (const Line& spelling :
         {Line{"--prefix", "/shop/"}, Line{"--prefix=/shop/"}, Line{"/shop/", "--prefix"}}) {
      Line line = before;
      for (const Line& more : {spelling, behind}) line.insert(line.end(), more.begin(), more.end());
      EXPECT_EQ(prefix_in(Parsed(line)), "/shop/") << testing::PrintToString(line);
    }
  }
  EXPECT_EQ(Parsed({"apply", ".", "/shop/"}).keys.prefix, "/shop/");
  EXPECT_EQ(Parsed({"export", "new", "/tmp/"}).keys.prefix, "/tmp/");
  EXPECT_FALSE(Parsed({"get", "k", "--prefix=false"}).get.prefix);
}

TEST(DatumctlArguments, AnAmbiguousPrefixIsRefused) {
  for (const Line& line : {Line{"export", "/shop/", "out/"}, Line{"apply", ".", "../"},
                           Line{"apply", ".", "--prefix"}, Line{"applications", "--prefix"},
                           Line{"applications", "--prefix="}, Line{"search", "two", "words"}})
    EXPECT_FALSE(ParseCommandLine(line).run) << testing::PrintToString(line);
}

TEST(DatumctlArguments, TheWordsOfOtherStoresLeadToTheRightCommand) {
  EXPECT_NE(ParseCommandLine({"set", "a", "b"}).error.find("mean put?"), std::string::npos);
  EXPECT_NE(ParseCommandLine({"rm", "a"}).error.find("mean del?"), std::string::npos);
}

TEST(DatumctlArguments, VerbsAndTheirShortForms) {
  EXPECT_EQ(Parsed({"endpoint", "status"}).verb, Verb::kEndpointStatus);
  EXPECT_EQ(Parsed({"status"}).verb, Verb::kEndpointStatus);
  EXPECT_EQ(Parsed({"endpoint", "health", "--cluster"}).whole_cluster, true);
  EXPECT_EQ(Parsed({"endpoint", "--cluster", "health"}).whole_cluster, true);
  EXPECT_EQ(Parsed({"member", "list"}).verb, Verb::kMemberList);
  EXPECT_EQ(Parsed({"members"}).verb, Verb::kMemberList);
  const Arguments add =
      Parsed({"member", "add", "n4", "--learner", "--peer-urls=http://a:1,http://b:2"});
  EXPECT_EQ(add.verb, Verb::kMemberAdd);
  EXPECT_EQ(add.member.name, "n4");
  EXPECT_TRUE(add.member.is_learner);
  EXPECT_EQ(add.member.peer_urls, (std::vector<std::string>{"http://a:1", "http://b:2"}));
  EXPECT_EQ(Parsed({"member", "remove", "8e9e05c52164694d"}).verb, Verb::kMemberRemove);
  EXPECT_EQ(Parsed({"member", "promote", "1"}).verb, Verb::kMemberPromote);
  EXPECT_EQ(Parsed({"member", "update", "1", "--peer-urls=http://a:1"}).verb, Verb::kMemberUpdate);
  EXPECT_EQ(Parsed({"move-leader", "1"}).verb, Verb::kMoveLeader);
  EXPECT_EQ(*ParseMemberId("8e9e05c52164694d"), 0x8e9e05c52164694d);
  EXPECT_FALSE(ParseMemberId("no id").ok());
  EXPECT_EQ(Parsed({"compaction", "5", "--physical"}).compaction_physical, true);
  EXPECT_EQ(Parsed({"compact", "5"}).compaction_revision, 5);
  EXPECT_EQ(Parsed({"txn", "-i"}).txn_interactive, true);
  EXPECT_EQ(Parsed({"version"}).verb, Verb::kVersion);
}

// CLI11 would read some of these values as lists, and drop others.
TEST(DatumctlArguments, ValuesAreNotInterpreted) {
  for (const std::string value : {"", "[a,b]", "{}", "a=b", "\"q\"", "--x", "-", "%%"}) {
    const Arguments arguments = Parsed({"put", "k", "--", value});
    EXPECT_TRUE(arguments.put.has_value);
    EXPECT_EQ(arguments.put.value, value);
  }
  EXPECT_FALSE(Parsed({"put", "k"}).put.has_value);
  EXPECT_TRUE(Parsed({"get", "", "--prefix"}).get.key.empty());
}

TEST(DatumctlArguments, Durations) {
  EXPECT_EQ(Parsed({"get", "k", "--command-timeout=300ms"}).options.call_timeout,
            absl::Milliseconds(300));
  EXPECT_EQ(ParseCommandLine({"get", "k", "--dial-timeout=soon"}).exit_code, 2);
  EXPECT_EQ(ParseCommandLine({"get", "k", "--dial-timeout=-1s"}).exit_code, 2);
}

TEST(DatumctlArguments, BadUsageExitsWithTwoAndHelpWithZero) {
  for (const Line& line : {Line{}, Line{"gett"}, Line{"get"}, Line{"get", "k", "--no-such"},
                           Line{"get", "a", "b", "c"}, Line{"compaction", "five"}, Line{"endpoint"},
                           Line{"get", "k", "--limit=x"}, Line{"get", "k", "-w", "yaml"}}) {
    const ParsedLine parsed = ParseCommandLine(line);
    EXPECT_FALSE(parsed.run);
    EXPECT_EQ(parsed.exit_code, 2);
    EXPECT_FALSE(parsed.error.empty());
  }
  EXPECT_EQ(ParseCommandLine({"gett", "a"}).error,
            "Error: unknown command gett; did you mean get?\n"
            "Run with --help for more information.\n");
  const ParsedLine help = ParseCommandLine({"get", "--help"});
  EXPECT_FALSE(help.run);
  EXPECT_EQ(help.exit_code, 0);
  EXPECT_NE(help.out.find("--sort-by"), std::string::npos);
}

TEST(DatumctlArguments, TlsIsUsedIfAnyOfItIsGiven) {
  EXPECT_FALSE(ParseCommandLine({"get", "k"}).arguments.options.tls.given());
  EXPECT_FALSE(
      ParseCommandLine({"get", "k", "--insecure-transport"}).arguments.options.tls.given());
  EXPECT_TRUE(
      ParseCommandLine({"get", "k", "--insecure-transport=false"}).arguments.options.tls.given());
  EXPECT_TRUE(ParseCommandLine({"get", "k", "--cacert", "f"}).arguments.options.tls.given());
}

// Returns the user and the password, or "" if the password is missing.
std::string UserOf(const Line& line) {
  const Arguments arguments = Parsed(line);
  Options options;
  if (!SetUser(arguments.login, &options)) return "";
  return options.username + " " + options.password;
}

TEST(DatumctlArguments, TheUserAndItsPassword) {
  EXPECT_EQ(UserOf({"get", "k"}), " ");
  EXPECT_EQ(UserOf({"--user=a:b:c", "get", "k"}), "a b:c");
  EXPECT_EQ(UserOf({"get", "k", "--user", "a", "--password", "b"}), "a b");
  EXPECT_EQ(UserOf({"get", "k", "--user", "a:x", "--password", "b"}), "a:x b");
  EXPECT_EQ(UserOf({"get", "k", "--user=a:"}), "a ");
  EXPECT_EQ(UserOf({"get", "k", "--user=a"}), "");
  EXPECT_EQ(UserOf({"get", "k", "--password=b"}), " ");
  EXPECT_EQ(Parsed({"make-mirror", "h:1", "--dest-user=a:b"}).mirror.login.user, "a:b");
}

TEST(DatumctlArguments, AnEmptyValueLeavesTheNextWordAlone) {
  for (const Line& line :
       {Line{"--user=", "get", "k", "--prefix"}, Line{"get", "--user=", "k", "--prefix"},
        Line{"get", "k", "--user=", "--prefix"}, Line{"get", "k", "--prefix", "--user="},
        Line{"get", "--prefix", "--user=", "--", "k"}}) {
    const Arguments arguments = Parsed(line);
    EXPECT_EQ(arguments.login.user, "");
    EXPECT_EQ(arguments.get.key, "k");
    EXPECT_TRUE(arguments.get.prefix);
  }
}

// Read in the other way, this line of a working script would delete a range in another cluster.
TEST(DatumctlArguments, AValueMayStillFollowASpace) {
  const ParsedLine parsed = ParseCommandLine({"del", "--endpoints=", "a:1", "k"});
  EXPECT_TRUE(parsed.run);
  EXPECT_EQ(parsed.arguments.options.endpoints, Line{"a:1"});
  EXPECT_FALSE(parsed.arguments.del.has_range_end);
  EXPECT_TRUE(parsed.error.starts_with("Warning: the word after --endpoints="));
}

TEST(DatumctlArguments, UsersAndRoles) {
  const Arguments add = Parsed({"user", "add", "a", "--interactive=false"});
  EXPECT_EQ(add.verb, Verb::kUserAdd);
  EXPECT_EQ(add.user.name, "a");
  EXPECT_FALSE(add.user.interactive);
  EXPECT_TRUE(Parsed({"user", "passwd", "a"}).user.interactive);
  const Arguments grant = Parsed({"user", "grant-role", "a", "r", "--user=root:x"});
  EXPECT_EQ(grant.verb, Verb::kUserGrantRole);
  EXPECT_EQ(grant.user.role, "r");
  EXPECT_EQ(grant.login.user, "root:x");
  EXPECT_FALSE(ParseCommandLine({"user", "list", "-w", "fields"}).run);
  EXPECT_FALSE(ParseCommandLine({"role", "get", "r", "-w", "table"}).run);
  EXPECT_TRUE(ParseCommandLine({"role", "get", "r", "-w", "fields"}).run);
}

// Returns the type and the range of a permission, or the error.
std::string PermissionIn(Line line) {
  line.insert(line.begin(), {"role", "grant-permission", "r"});
  const auto permission = PermissionOf(Parsed(line).role);
  if (!permission.ok()) return std::string(permission.status().message());
  const std::string end = permission->range_end() == kNoEnd ? "open" : permission->range_end();
  return authpb::Permission::Type_Name(permission->permtype()) + " " +
         (permission->key() == kNoEnd ? "zero" : permission->key()) + " " + end;
}

TEST(DatumctlArguments, Permissions) {
  EXPECT_EQ(PermissionIn({"read", "k"}), "READ k ");
  EXPECT_EQ(PermissionIn({"Write", "k", "m"}), "WRITE k m");
  EXPECT_EQ(PermissionIn({"readwrite", "k", "--prefix"}), "READWRITE k l");
  EXPECT_EQ(PermissionIn({"read", "k", "--from-key"}), "READ k open");
  EXPECT_EQ(PermissionIn({"read", "", "--prefix"}), "READ zero open");
  EXPECT_EQ(PermissionIn({"read", ""}), "the key is empty; --prefix means all keys");
  EXPECT_EQ(PermissionIn({"rd", "k"}), "invalid permission type: rd");
  EXPECT_EQ(PermissionIn({"read", "m", "k"}),
            "the end of the range must be greater than its first key");
  EXPECT_EQ(PermissionIn({"read", "k", "m", "--prefix"}),
            "unexpected endkey argument with --prefix or --from-key");
}

// Returns the error without its prefix "Error: ".
std::string ReasonOf(const Line& line) {
  const std::string error = ParseCommandLine(line).error;
  const size_t begin = std::string_view("Error: ").size();
  return error.substr(begin, error.find('\n') - begin);
}

TEST(DatumctlArguments, UnknownWordsAreNamedWithTheNearestOne) {
  EXPECT_EQ(ReasonOf({"get", "k", "--limti=3"}), "unknown flag --limti; did you mean --limit?");
  EXPECT_EQ(ReasonOf({"get", "--limti=3"}), "unknown flag --limti; did you mean --limit?");
  EXPECT_EQ(ReasonOf({"--endpoint=a:1", "get", "k"}),
            "unknown flag --endpoint; did you mean --endpoints?");
  EXPECT_EQ(ReasonOf({"get", "k", "-endpoints=a:1"}),
            "unknown flag -endpoints; did you mean --endpoints?");
  EXPECT_EQ(ReasonOf({"put", "k", "-x"}), "unknown flag -x");
  EXPECT_EQ(ReasonOf({"endpoint", "statsu"}), "unknown command statsu; did you mean status?");
  EXPECT_EQ(ReasonOf({"member", "frobnicate"}), "unknown command frobnicate");
  EXPECT_EQ(ReasonOf({"get", "a", "b", "c"}), "unexpected argument c");
}

TEST(DatumctlArguments, RangesOfGetAndDel) {
  GetArguments get{.key = "a"};
  EXPECT_EQ(RequestOf(get)->range_end(), "");
  get.prefix = true;
  EXPECT_EQ(RequestOf(get)->range_end(), "b");
  get.key = "";
  EXPECT_EQ(RequestOf(get)->key(), std::string(1, '\0'));
  EXPECT_EQ(RequestOf(get)->range_end(), std::string(1, '\0'));
  get.from_key = true;
  EXPECT_FALSE(RequestOf(get).ok());
  DeleteArguments del{.key = "a", .range_end = "c", .has_range_end = true};
  EXPECT_EQ(RequestOf(del)->range_end(), "c");
  del.prefix = true;
  EXPECT_FALSE(RequestOf(del).ok());
}

TEST(DatumctlArguments, SortsAndBounds) {
  GetArguments get{.key = "a", .order = "descend", .sort_by = "modify"};
  EXPECT_EQ(RequestOf(get)->sort_order(), etcdserverpb::RangeRequest::DESCEND);
  EXPECT_EQ(RequestOf(get)->sort_target(), etcdserverpb::RangeRequest::MOD);
  get = {.key = "a", .order = "ASCEND", .sort_by = "KEY"};
  EXPECT_EQ(RequestOf(get)->sort_order(), etcdserverpb::RangeRequest::NONE);
  get = {.key = "a", .order = "UP"};
  EXPECT_FALSE(RequestOf(get).ok());
  get = {.key = "a", .min_mod_revision = 5, .max_mod_revision = 4};
  EXPECT_FALSE(RequestOf(get).ok());
  get = {.key = "a", .keys_only = true, .count_only = true};
  EXPECT_FALSE(RequestOf(get).ok());
}

TEST(DatumctlArguments, WatchAndLockTakeACommandAfterDashes) {
  Arguments arguments = Parsed({"watch", "a", "b", "--rev=3", "-w", "json", "--", "echo", "-n"});
  EXPECT_EQ(arguments.verb, Verb::kWatch);
  EXPECT_EQ(arguments.watch.range_end, "b");
  EXPECT_EQ(arguments.watch.revision, 3);
  EXPECT_EQ(arguments.format, OutputFormat::kJson);
  EXPECT_EQ(arguments.command, (Line{"echo", "-n"}));
  EXPECT_EQ(Parsed({"lock", "name", "--ttl=3", "--", "sh", "-c", "x"}).command,
            (Line{"sh", "-c", "x"}));
  // etcdctl also accepts the command without dashes before it.
  arguments = Parsed({"--endpoints=a:1", "lock", "name", "echo", "hi"});
  EXPECT_EQ(arguments.session.name, "name");
  EXPECT_EQ(arguments.command, (Line{"echo", "hi"}));
  EXPECT_TRUE(Parsed({"lock", "name"}).command.empty());
  EXPECT_EQ(Parsed({"lock", "name", "echo", "--", "-n"}).command, (Line{"echo", "-n"}));
  for (const Line& line : {Line{"watch", "a", "--"}, Line{"lock", "a", "--"}, Line{"lock"}}) {
    EXPECT_EQ(ParseCommandLine(line).exit_code, 2) << line.back();
  }
}

TEST(DatumctlArguments, LinesOfAnInteractiveWatch) {
  const auto line = ParseWatchLine({"watch", "a", "--prefix", "--rev", "7", "--", "echo", "hi"});
  ASSERT_TRUE(line.ok()) << line.status();
  EXPECT_EQ(line->command, (Line{"echo", "hi"}));
  const auto request = RequestOf(line->watch);
  ASSERT_TRUE(request.ok()) << request.status();
  EXPECT_EQ(request->range_end(), "b");
  EXPECT_EQ(request->start_revision(), 7);
  EXPECT_EQ(RequestOf(ParseWatchLine({"watch", "a", "--rev=-1"})->watch)->start_revision(), -1);
  EXPECT_FALSE(ParseWatchLine({"watch", "a", "--"}).ok());
  EXPECT_FALSE(ParseWatchLine({"watch", "a", "--rev=x"}).ok());
  EXPECT_FALSE(RequestOf(ParseWatchLine({"watch"})->watch).ok());
  EXPECT_FALSE(RequestOf(ParseWatchLine({"watch", "a", "b", "--prefix"})->watch).ok());
}

TEST(DatumctlArguments, VerbsOfTheCluster) {
  EXPECT_EQ(Parsed({"lease", "timetolive", "1f", "--keys"}).lease.keys, true);
  EXPECT_EQ(Parsed({"lease", "keep-alive", "--once", "1f"}).lease.once, true);
  EXPECT_EQ(Parsed({"lease", "list"}).verb, Verb::kLeaseList);
  EXPECT_EQ(Parsed({"endpoint", "hashkv", "--rev=4", "--cluster"}).hash_revision, 4);
  EXPECT_EQ(Parsed({"defrag", "--cluster"}).whole_cluster, true);
  EXPECT_EQ(Parsed({"alarm", "disarm"}).verb, Verb::kAlarmDisarm);
  EXPECT_EQ(Parsed({"check", "perf", "--load=xl"}).check.load, "xl");
  EXPECT_EQ(ParseCommandLine({"check", "perf", "--load=y"}).exit_code, 2);
  const Arguments mirror = Parsed({"make-mirror", "a:1,b:2", "--prefix=p", "--no-dest-prefix"});
  EXPECT_EQ(mirror.mirror.destination, (Line{"a:1", "b:2"}));
  EXPECT_EQ(ParseCommandLine({"make-mirror", "a:1", "--max-txn-ops=0"}).exit_code, 2);
  const Arguments restore =
      Parsed({"snapshot", "restore", "f.db", "--name=n1", "--bump-revision=9", "--mark-compacted",
              "--initial-advertise-peer-urls=http://a:1,http://a:2"});
  EXPECT_EQ(restore.snapshot.peer_urls, (Line{"http://a:1", "http://a:2"}));
  EXPECT_EQ(restore.snapshot.bump_revision, 9);
  EXPECT_FALSE(restore.has_call_timeout);
  EXPECT_TRUE(Parsed({"snapshot", "save", "f", "--command-timeout=9s"}).has_call_timeout);
  EXPECT_EQ(Parsed({"elect", "-l", "name"}).session.listen, true);
}

TEST(DatumctlArguments, VerbsWithoutATableRefuseIt) {
  for (const Line& line : {Line{"get", "a"}, Line{"put", "a", "b"}, Line{"del", "a"}, Line{"txn"},
                           Line{"lease", "list"}, Line{"alarm", "list"}, Line{"watch", "a"}}) {
    Line with_table = line;
    with_table.insert(with_table.end(), {"-w", "table"});
    const ParsedLine parsed = ParseCommandLine(with_table);
    EXPECT_EQ(parsed.exit_code, 2) << line.front();
    EXPECT_NE(parsed.error.find("table not supported as output format"), std::string::npos);
  }
  EXPECT_TRUE(ParseCommandLine({"member", "list", "-w", "table"}).run);
}

TEST(DatumctlArguments, PutsAndLeases) {
  PutArguments put{.key = "a", .lease = "1f"};
  EXPECT_EQ(RequestOf(put, "from stdin")->value(), "from stdin");
  EXPECT_EQ(RequestOf(put, "v")->lease(), 0x1f);
  EXPECT_FALSE(RequestOf(put, "").ok()) << "stdin was empty";
  put.lease = "xyz";
  EXPECT_FALSE(RequestOf(put, "v").ok());
  put = {.key = "a", .value = "", .has_value = true};
  EXPECT_TRUE(RequestOf(put, "").ok());
  put = {.key = "a", .value = "v", .has_value = true, .ignore_value = true};
  EXPECT_FALSE(RequestOf(put, "").ok());
  EXPECT_FALSE(ParseLeaseId("").ok());
  EXPECT_FALSE(ParseLeaseId("ffffffffffffffffff").ok());
}

}  // namespace
}  // namespace client
