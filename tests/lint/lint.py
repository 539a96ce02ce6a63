# SPDX-License-Identifier: Apache-2.0
"""Checks the house rules: where libraries and calls are allowed, and what BUILD files must name.

  lint.py ROOT        checks every file in ROOT that git would commit; exit code 1 for offences
  lint.py --selftest  checks that planted offences of each kind are found

Each rule is a function of a file, or of the whole tree. Each message says what to do instead.
CONTRIBUTING.md describes these rules.
"""

import os
import re
import subprocess
import sys

import advice
import build_files

COLUMNS_MAX = 100

CODE_SUFFIXES = (".cc", ".h")
OUR_FOLDERS = ("base", "raft", "store", "rpc", "common", "server", "client")

# (rule, prefixes of the include, allowed files, what to do instead)
HOMES_OF_LIBRARIES = [
    # Programs of users depend on these two, so visibility cannot restrict them.
    ("layering", ("client/",), r"^(client|tests)/", "the server does not use the client library"),
    ("layering", ("proto/etcd/",), r"^(?!base/|raft/|rpc/)", "this folder knows nothing of keys"),
    ("layering", ("./", "../"), r"$^", "write the path from the root of the checkout"),
    ("rocksdb", ("rocksdb/",), r"^(store/(engine|log)|tests/unit/store)/rocks_",
     "RocksDB headers stand in rocks_* of store/engine and store/log; use store/engine/engine.h"),
    ("grpc", ("grpc/", "grpcpp/"), r"^(client/|tests/)",
     "grpc++ headers stand in client/; use rpc/handler.h"),
    ("nghttp2", ("nghttp2/", "openssl/"),
     r"^(rpc/|tests/bench/|tests/unit/rpc/|base/(md5|sha1|sha256)\.cc|"
     r"base/age/primitives\.cc|"
     r"server/auth/oidc/web_keys\.cc|tests/unit/server/auth/oidc/web_token_test\.cc|"
     r"server/auth/jwt_keys\.cc|tests/unit/server/auth/jwt_tokens_test\.cc)",
     "nghttp2 and OpenSSL headers stand in rpc/, base/sha*.cc, server/auth/**/*_keys.cc and "
     "base/age/primitives.cc; use rpc/handler.h"),
    ("curl", ("curl/",), r"^base/http_client/.*\.cc$", "use base/http_client/client.h"),
    ("gflags", ("gflags/",),
     r"^(server/config/flags\.|client/.*main\.cc$|tests/.*(main|_bench)\.cc$)",
     "gflags stand in server/config/flags.* and in mains; pass an options struct"),
    ("yaml", ("yaml-cpp/",), r"^server/config/yaml_tree\.",
     "yaml-cpp throws, and server/config/yaml_tree.cc catches; use ParseYaml"),
    ("prometheus", ("prometheus/",), r"^server/metrics/page\.",
     "prometheus-cpp only formats the page; use server/metrics/page.h and base/metrics.h"),
]

# (rule, pattern in code without comments and strings, folders with this rule, exceptions, what to
# do instead)
HOMES_OF_CALLS = [
    ("clock",
     r"\b(steady_clock|system_clock|high_resolution_clock)::now\b|\bsleep_(for|until)\b"
     r"|\b(usleep|nanosleep|clock_gettime|gettimeofday)\s*\(|\babsl::Now\b|\bstd::time\s*\(",
     OUR_FOLDERS + ("tests/unit", "tests/interaction", "tests/simulation"),
     # Deadlines of grpc++ are system_clock times. sim_main measures its own run time.
     # The audit log has the calendar time.
     r"^(base/(time|calendar)\.cc|client/|server/audit/audit_trail\.cc"
     r"|tests/simulation/sim_main\.cc)",
     "the clock is read in base/time.cc and base/calendar.cc; take a base::TimePoint or a "
     "base::Clock"),
    ("random",
     r"\b(std::)?(random_device|mt19937(_64)?|default_random_engine)\b|\bs?rand\s*\("
     r"|\bgetrandom\s*\(",
     OUR_FOLDERS + ("tests",), r"^base/random\.", "use base::Random with a seed"),
    ("assert", r"(?<!static_)\bassert\s*\(|\bD(CHECK|LOG)\w*\s*\(|\bDEBUG_ASSERT\b",
     OUR_FOLDERS + ("tests",), r"$^", "use CHECK, which is on in every build"),
    ("flags", r"\bFLAGS_\w+", OUR_FOLDERS,
     r"^(server/config/flags\.|client/.*main\.cc$)",
     "a flag is read in server/config/flags.* or a main; pass an options struct"),
    ("forbidden word",
     r"\b(?:[A-Za-z0-9]+_)*(idx|cfg|msg|ctx|mgr|util|utils|helper|manager)(?:_[A-Za-z0-9]+)*_?\b"
     r"(?!\s*::)",
     # RocksDB and some C libraries use these names.
     OUR_FOLDERS, r"^(store/(engine|log)/rocks_|rpc/)",
     "say index, options, message, ... in full"),
    ("core purity",
     r"\bstd::(mutex|shared_mutex|thread|condition_variable|atomic|async|future|ofstream|ifstream)"
     r"|\bV?LOG\s*\(|\bstd::(cout|cerr)\b|\bgoogle::protobuf\b|\babsl::Mutex\b",
     ("raft/core",), r"$^",
     "raft/core is a function with memory: return it in Effects, or Trace() it"),
]

CORE_MAY_NOT_INCLUDE = (
    "thread", "mutex", "shared_mutex", "condition_variable", "atomic", "future", "fstream",
    "iostream", "sys/", "unistd.h", "fcntl.h", "google/protobuf", "proto/", "absl/synchronization",
    "base/file.h", "base/simulated_file.h", "base/batch_queue.h")


class Offence:
    def __init__(self, path, line, rule, message):
        self.path, self.line, self.rule, self.message = path, line, rule, message

    def __str__(self):
        return f"{self.path}:{self.line}: [{self.rule}] {self.message}"


def blank_out(text, keep_strings=False):
    """Replaces comments and strings by spaces. Keeps newlines."""
    pattern = re.compile(
        r'//[^\n]*|/\*.*?\*/|R"(?P<tag>[^()\s\\]*)\(.*?\)(?P=tag)"|"(?:\\.|[^"\\\n])*"'
        r"|(?<![0-9A-Za-z_])'(?:\\.|[^'\\\n])+'", re.DOTALL)

    def blank(match):
        piece = match.group(0)
        if keep_strings and not piece.startswith("/"):
            return piece
        return re.sub(r"[^\n]", " ", piece)

    return pattern.sub(blank, text)


def line_of(text, at):
    return text.count("\n", 0, at) + 1


def is_code(path):
    return path.endswith(CODE_SUFFIXES)


def in_folders(path, folders):
    return any(path.startswith(folder + "/") for folder in folders)


def check_includes(path, text):
    for match in re.finditer(r'^\s*#\s*include\s*[<"]([^>"]+)[>"]', text, re.MULTILINE):
        included, line = match.group(1), line_of(text, match.start())
        for rule, prefixes, homes, message in HOMES_OF_LIBRARIES:
            if included.startswith(prefixes) and not re.search(homes, path):
                yield Offence(path, line, rule, f"{included}: {message}")
        if included in ("cassert", "assert.h"):
            yield Offence(path, line, "assert", "use CHECK, which is on in every build")
        if path.startswith("raft/core/") and (
                included in CORE_MAY_NOT_INCLUDE
                or included.startswith(tuple(p for p in CORE_MAY_NOT_INCLUDE if "/" in p))):
            yield Offence(path, line, "core purity",
                          f"raft/core does not know {included}: return it in Effects")


def check_calls(path, text):
    code = blank_out(text)
    for rule, pattern, folders, homes, message in HOMES_OF_CALLS:
        if not in_folders(path, folders) or re.search(homes, path):
            continue
        for match in re.finditer(pattern, code):
            yield Offence(path, line_of(code, match.start()), rule,
                          f"`{match.group(0).strip()}`: {message}")


def check_words(path, text):
    for match in re.finditer(r"\bFIXME\b|\bXXX\b|\bTODO\b(?!\(#\d+\))", text):
        yield Offence(path, line_of(text, match.start()), "todo",
                      "write TODO(#issue) with an issue that exists, or do it")


def check_lines(path, text):
    lines = text.split("\n")
    if is_code(path) or path.endswith((".bazel", ".py", ".sh", ".proto")):
        for number, line in enumerate(lines, 1):
            if len(line) > COLUMNS_MAX:
                yield Offence(path, number, "columns",
                              f"{len(line)} columns; break the line at {COLUMNS_MAX}")
    if not is_code(path):
        return
    if not text.startswith("// SPDX-License-Identifier: Apache-2.0\n"):
        yield Offence(path, 1, "licence",
                      "begin with the line // SPDX-License-Identifier: Apache-2.0")
    if path.endswith(".h") and "\n#pragma once\n" not in text:
        yield Offence(path, 1, "pragma once", "say #pragma once behind the block comment")


def check_file(path, text):
    for finding in advice.check(path, text):
        yield Offence(*finding)
    if skipped(path):
        return
    if is_code(path):
        yield from check_includes(path, text)
        yield from check_calls(path, text)
    if not path.startswith("tests/lint/"):
        yield from check_words(path, text)
    yield from check_lines(path, text)


def skipped(path):
    return (path.startswith("third_party/") or "/testdata/" in path or "node_modules/" in path
            or path.endswith((".txt", ".sum", ".md", "LICENSE"))
            or re.match(r"client/(go|java)/.*(pb\.go|/generated/)", path))


def files_of(root):
    listed = subprocess.run(
        ["git", "-C", root, "ls-files", "--cached", "--others", "--exclude-standard"],
        capture_output=True, text=True, check=False)
    if listed.returncode == 0:
        return [path for path in listed.stdout.splitlines()
                if os.path.isfile(os.path.join(root, path))]
    found = []
    for folder, folders, names in os.walk(root):
        folders[:] = [name for name in folders if not name.startswith((".", "bazel-"))]
        found += [os.path.relpath(os.path.join(folder, name), root) for name in names]
    return found


def check_tree(root):
    texts = {}
    for path in sorted(files_of(root)):
        if skipped(path) and not advice.covers(path):
            continue
        with open(os.path.join(root, path), encoding="utf-8", errors="replace") as file:
            text = file.read()
        yield from check_file(path, text)
        texts[path] = text
    for finding in build_files.check(texts):
        yield Offence(*finding)


def main():
    if len(sys.argv) != 2:
        print("usage: lint.py ROOT | lint.py --selftest", file=sys.stderr)
        return 2
    if sys.argv[1] == "--selftest":
        import selftest
        return selftest.run()
    offences = list(check_tree(sys.argv[1]))
    for offence in offences:
        print(offence)
    checked = len([path for path in files_of(sys.argv[1]) if not skipped(path)])
    if checked == 0:
        print(f"lint: no files in {sys.argv[1]}", file=sys.stderr)
        return 2
    print(f"lint: {checked} files, {len(offences)} offences")
    return 1 if offences else 0


if __name__ == "__main__":
    sys.exit(main())
