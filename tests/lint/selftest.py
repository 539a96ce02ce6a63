# SPDX-License-Identifier: Apache-2.0
"""Checks that lint.py finds planted offences, and accepts code that only looks like one."""

import build_files
import lint

SPDX = "// SPDX-License-Identifier: Apache-2.0\n"

# (expected rule, path, text after the licence line)
PLANTED = [
    ("last copy", "server/a.cc", 'auto help = "To follow it, empty the data "\n  "directory";\n'),
    ("last copy", "server/a.cc", 'auto help = "restart them with empty directories";\n'),
    ("last copy", "docs/operations/a.md", 'Stop it:\n\n```sh\nrm -rf "$DATA"\n```\n'),
    ("last copy", "docs/operations/a.md", "* Delete its\n  volume.\n* Only if it helps, wait.\n"),
    ("layering", "store/a.cc", '#include "client/client.h"\n'),
    ("layering", "raft/node/a.cc", '#include "proto/etcd/rpc.pb.h"\n'),
    ("layering", "store/a.cc", '#include "../server/app.h"\n'),
    ("rocksdb", "store/kv_machine.cc", '#include "rocksdb/db.h"\n'),
    ("rocksdb", "server/app.cc", "#include <rocksdb/options.h>\n"),
    ("grpc", "server/api/kv_service.cc", "#include <grpcpp/server.h>\n"),
    ("nghttp2", "server/app.cc", "#include <nghttp2/nghttp2.h>\n"),
    ("nghttp2", "client/a.cc", "#include <openssl/ssl.h>\n"),
    ("gflags", "store/a.cc", "#include <gflags/gflags.h>\n"),
    ("flags", "server/app.cc", "int port = FLAGS_port;\n"),
    ("clock", "raft/node/a.cc", "auto now = std::chrono::steady_clock::now();\n"),
    ("clock", "tests/unit/base/a_test.cc", "std::this_thread::sleep_for(kSecond);\n"),
    ("random", "store/a.cc", "std::random_device seed;\n"),
    ("random", "tests/unit/store/a_test.cc", "int n = rand();\n"),
    ("assert", "store/a.cc", "void F() { assert(true); }\n"),
    ("assert", "store/a.cc", "#include <cassert>\n"),
    ("assert", "store/a.cc", "void F() { DCHECK_EQ(1, 1); }\n"),
    ("forbidden word", "store/a.cc", "int entry_idx = 0;\n"),
    ("todo", "store/a.cc", "// TODO: later\n"),
    ("todo", "store/a.cc", "// FIXME\n"),
    ("core purity", "raft/core/a.cc", "#include <mutex>\n"),
    ("core purity", "raft/core/a.cc", '#include "proto/raft_wire.pb.h"\n'),
    ("core purity", "raft/core/a.cc", "void F() { LOG(INFO) << 1; }\n"),
    ("core purity", "raft/core/a.cc", "std::mutex mutex_;\n"),
    ("columns", "store/a.cc", "// " + "x" * 98 + "\n"),
    ("pragma once", "store/a.h", "\nint x;\n"),
]

HARMLESS = [
    ("server/a.cc", '// Delete the directory.\nauto text = "it has an empty data directory";\n'),
    ("docs/operations/a.md", "Only when a backup works:\n\n```sh\ncd /srv\n\nrm -r old\n```\n"),
    ("store/a.cc", '// std::thread, assert(x), rand()\nconst char* text = "LOG(x) assert(x)";\n'),
    ("store/engine/rocks_engine.cc", '#include "rocksdb/db.h"\n'),
    ("store/a.cc", "static_assert(sizeof(int) == 4);\nint operand(int);\n"),
    ("store/a.cc", "// TODO(#12): something\n"),
    ("base/time.cc", "auto now = std::chrono::steady_clock::now();\n"),
    ("store/a.cc", "void F(char a = '\"', int n = 20'000) {}  // \"\n"),
]

TREE = {
    "low/BUILD.bazel": 'cc_library(name = "low", srcs = ["own.h"], hdrs = ["low.h"])',
    "low/low.h": '#include "low/own.h"',
    "low/own.h": "",
    "mid/BUILD.bazel":
        'cc_library(name = "mid", srcs = glob(["*.cc"], exclude = ["*_test.cc"]),'
        '           hdrs = glob(["*.h"]), deps = ["//low"])\n'
        'unit_test(name = "test", srcs = glob(["*_test.cc"]), deps = [":mid"])',
    "mid/mid.h": '#include "low/low.h"',
    "mid/mid_test.cc": '#include "mid/mid.h"\nTEST(A, B) {}',
}

# (expected rule, path, text), each added to TREE
PLANTED_IN_TREE = [
    ("layering", "low/low.h", '#include "mid/mid.h"'),
    ("layering", "mid/a_test.cc", '#include "low/low.h"'),
    ("layering", "mid/a.cc", '#include "low/own.h"'),
    ("build", "low/a.cc", ""),
    ("build", "mid/deep/a.cc", ""),
    ("build", "mid/a_tests.cc", "  TEST_F(A, B) {}"),
    ("build", "mid/a_test.sh", ""),
    ("build", "mid/a.cc", 'bool wrong = base::Planted("a");'),
]


def run():
    failures = []
    for rule, path, text in PLANTED:
        named = [offence.rule for offence in lint.check_file(path, SPDX + text)]
        if rule not in named:
            failures.append(f"a planted offence was not found: {rule} in {path}: {text[:60]!r}")
    for path, text in HARMLESS:
        for offence in lint.check_file(path, SPDX + text):
            failures.append(f"harmless code was refused: {offence}")
    if not any(o.rule == "licence" for o in lint.check_file("store/a.cc", "int x;\n")):
        failures.append("a file without its licence line was not found")
    failures += [f"a good tree was refused: {finding}" for finding in build_files.check(TREE)]
    for rule, path, text in PLANTED_IN_TREE:
        if [finding[2] for finding in build_files.check({**TREE, path: text})] != [rule]:
            failures.append(f"a planted offence was not found: {rule} in {path}: {text!r}")
    for failure in failures:
        print(failure)
    planted = len(PLANTED) + 1 + len(PLANTED_IN_TREE)
    print(f"lint selftest: {planted} planted offences, {len(failures)} failures")
    return 1 if failures else 0
