#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""make_seeds.py DIRECTORY: writes the first inputs of the fuzz targets, and their dictionaries.

DIRECTORY/TARGET/ gets the inputs, and DIRECTORY/TARGET.dict the dictionary.
"""

import gzip
import io
import pathlib
import sys
import zipfile


def repeated(text, power):
    """Stands for the text, about 2^power times (bounds.cc)."""
    return text.encode() + b"\xfe\xed" + bytes([len(text), power])


# --- http1_fuzz ---

GET = "GET /hello?a=b HTTP/1.1\r\nHost: a\r\n\r\n"
POST = "POST /echo HTTP/1.1\r\nHost: a\r\n"
CHUNKED = POST + "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n2;x=y\r\nde\r\n0\r\nT: u\r\n\r\n"
WEBSOCKET = ("GET /echo HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
             "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
             "Sec-WebSocket-Protocol: Bearer, token\r\n\r\n")


def websocket_frame(first, text):
    """A frame as a client sends it, masked with zeros."""
    return bytes([first, 0x80 | len(text)]) + bytes(4) + text.encode()


HTTP1 = {
    "pipelined": (GET + CHUNKED + GET).encode(),
    "length": (POST + "Content-Length: 4\r\nExpect: 100-continue\r\n\r\nbody" + GET).encode(),
    "old": b"POST /echo HTTP/1.0\r\nConnection: keep-alive\r\nContent-Length: 3\r\n\r\nabc",
    "refused": (POST.replace("/echo", "/refuse") + "Content-Length: 3\r\n\r\nabc" + GET).encode(),
    "probe": b"GET http://a/hello HTTP/1.0\n\n",
    "fields": POST.encode() + repeated("a:b\r\n", 9) + b"\r\n",
    "chunk": CHUNKED.encode()[:-20] + repeated("x", 12),
    "folded": b"GET / HTTP/1.1\r\nHost: a\r\n b\r\nX: y\r\n\r\n",
    "incomplete": b"GET HTTP/1.x: \r\n\r\nabcdef",
    "ambiguous": (POST + "Content-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\nabc").encode(),
    "websocket": WEBSOCKET.encode() + websocket_frame(0x01, "on") + websocket_frame(0x80, "e") +
                 websocket_frame(0x89, "ping") + websocket_frame(0x88, ""),
}
HTTP1_WORDS = ["\r\n", "\r\n\r\n", "\r\n ", "\t", "HTTP/1.1", "HTTP/1.0", "GET ", "HEAD ", "POST ",
               "/refuse", "Host: a", "Content-Length: ", "Transfer-Encoding: chunked", "gzip",
               "Connection: ", "close", "keep-alive", "Upgrade", "Expect: 100-continue",
               "Sec-WebSocket-Key: ", "websocket", "ffffffffffffffff", "18446744073709551616"]

# --- http2_fuzz ---

DATA, HEADERS, PRIORITY, RESET, SETTINGS, PUSH, PING, GOAWAY, WINDOW, CONTINUATION = range(10)
END_STREAM, END_HEADERS = 1, 4


def frame(kind, flags, stream, payload=b""):
    """A frame in the short form of http2_fuzz.cc."""
    return bytes([kind, flags, stream, len(payload)]) + payload


def block(path, *more):
    """The header block of a gRPC request, without compression."""
    fields = [(":method", "POST"), (":scheme", "http"), (":path", path), (":authority", "a"),
              ("te", "trailers"), ("content-type", "application/grpc"), *more]
    return b"".join(b"\0" + bytes([len(name)]) + name.encode() + bytes([len(value)]) +
                    value.encode() for name, value in fields)


def message(text, flag=0):
    return bytes([flag]) + len(text).to_bytes(4, "big") + text


def call(stream, path, body, *more):
    return (frame(HEADERS, END_HEADERS, stream, block(path, *more)) +
            frame(DATA, END_STREAM, stream, body))


HTTP2 = {
    "unary": call(1, "/a/echo", message(b"datum")) + call(3, "/a/echo", message(b"!fail")),
    "gzip": call(1, "/a/echo", message(gzip.compress(b"x" * 1000), 1), ("grpc-encoding", "gzip")),
    "wait": call(1, "/a/wait", message(b""), ("grpc-timeout", "1S"), ("x-bin", "Zm9v")) +
            frame(RESET, 0, 1, bytes([0, 0, 0, 8])),
    "chat": frame(HEADERS, END_HEADERS, 1, block("/a/chat")) + frame(DATA, 0, 1, message(b"a")) +
            frame(DATA, 0, 1, message(b"bcd")[:6]) + frame(DATA, END_STREAM, 1, b"cd"),
    "unknown": call(1, "/a/none", message(b"")) + call(3, "none", message(b"")),
    "http": call(1, "/hello?a=b", b"text").replace(b"application/grpc", b"application/json"),
    "window": frame(SETTINGS, 0, 0, bytes([0, 4, 0, 0, 0, 1])) +
              call(1, "/a/echo", message(b"datum")) + frame(WINDOW, 0, 1, bytes([0, 0, 0, 9])),
    "control": frame(PING, 0, 0, bytes(8)) + frame(PRIORITY, 0, 1, bytes(5)) +
               frame(GOAWAY, 0, 0, bytes(8)) + frame(SETTINGS, 1, 0),
    "continued": frame(HEADERS, END_STREAM, 1, block("/a/echo")[:20]) +
                 frame(CONTINUATION, END_HEADERS, 1, block("/a/echo")[20:]),
    "raw": b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0\0\0\x08\6\0\0\0\0\0datumabc",
}
HTTP2_WORDS = ["/a/echo", "/a/chat", "/a/wait", "application/grpc", "application/json", "gzip",
               "grpc-encoding", "grpc-timeout", "identity", "content-length", "CONNECT", "GET",
               "connection", "trailers", "-bin", ":path", ":authority", "PRI"]

# --- gateway_fuzz ---


def post(path, body, *fields):
    return "\n".join([f"POST /v3/{path}", *fields, "", body]).encode()


GATEWAY = {
    "range": post("kv/range", '{"key":"Zm9v","range_end":"AA","limit":"5","sort_order":"DESCEND",'
                              '"kvs":[{"key":"Zm9v","version":1}],"count":1e1,"more":true}'),
    "put": post("kv/put", '{"key":"Zm9v","value":"YmFy","prevKv":true,"header":{"revision":7}}',
                "authorization: abc", "grpc-metadata-hasleader: true"),
    "txn": post("kv/txn", '{"compare":[{"target":"VERSION","key":"Zm9v","version":"1"}],"success":'
                          '[{"requestPut":{"key":"Zm9v"}}],"failure":[{"request_range":{}}],'
                          '"succeeded":true,"responses":[{"response_put":{}}]}'),
    "watch": post("watch", '{"create_request":{"key":"Zm9v","filters":["NOPUT"]},"events":[{"type":'
                           '"DELETE","kv":{"key":"Zm9v"}}]}\n{"cancel_re\0quest":{"watch_id":1}}'),
    "lease": post("lease/keepalive", '{"ID":7587891734512344321}{"ID":"2","TTL":"60"}'),
    "lock": post("lock/lock", '{"name":"Zm9v","key":"Zm9v"}', "grpc-timeout: 1S"),
    "members": post("cluster/member/list", '{"members":[{"name":"\\u00e4","peerURLs":["a"]}]}'),
    "websocket": post("watch", '{"create_request":{}}', "cookie: x=y; token=abc",
                      "sec-websocket-protocol: Bearer, abc").replace(b"POST", b"WEBSOCKET"),
    "nested": post("kv/txn", "{'\"':1,success:") + repeated("[", 14) + repeated("{},", 14) + b"{}" +
              repeated("]", 14) + b",'\"':1}",
    "path": b"GET " + repeated("/a", 14) + b"?" + repeated("a&", 10) + b"\n\n",
    "redirect": b"GET /./\\x\n\n",
    "health": b"GET /readyz/../readyz/voting?verbose&exclude=%41\n\n",
}
GATEWAY_WORDS = ["/v3/kv/range", "/v3/kv/txn", "/v3/watch", "/v3/lease/keepalive", "/v3/lock/lock",
                 "/v3/maintenance/snapshot", "/v3/election/observe", "/v3/auth/user/add",
                 "/v3/maintenance/status", "/v3beta/", "GET ", "WEBSOCKET ", "HEAD ", "OPTIONS ",
                 "\n", "\0", "{}", '""', "null", "true", "1e1", "-1", "9223372036854775807",
                 "9223372036854775808", "0.5", "\\u0000", "\\ud800", "\\\"", '"key":', '"value":',
                 '"lease":', '"revision":', '"name":', '"header":', '"kvs":', '"events":',
                 '"responses":', '"compare":', '"success":', '"request_txn":', '"response_txn":',
                 '"create_request":', '"errors":', '"options":', '"perm":', '"permType":"WRITE"',
                 "grpc-timeout: ", "grpc-metadata-x-bin: ", "Zm9v"]


# --- audit_fuzz ---


def field(number, content):
    """A field of protobuf with less than 128 bytes."""
    return bytes([number << 3 | 2, len(content)]) + content


PUT = field(1, b"a/key\xff\n") + field(2, b"value")
TXN = (field(1, field(3, b"key") + field(7, b"value")) + field(2, field(2, PUT)) +
       field(3, field(4, field(2, field(1, field(1, b"a") + field(2, b"b"))))))
AUDIT = {"put": PUT, "txn": TXN, "name": field(1, b'r\xc3\xa4"t') + field(2, b"password"),
         "wide": repeated(field(1, field(3, b"k")).decode(), 12)}

# --- config_fuzz ---

CONFIG = {
    "plain": b"name: n1\nlisten-client-urls: http://127.0.0.1:2379, http://[::1]:2379,\r\n"
             b"quota-backend-bytes: 8.589934592e+09\nmax-txn-ops: 10_000\n"
             b"auto-compaction-retention: '1h'\n"
             b"log-outputs: [stderr]\nenable-grpc-gateway: off\ngrpc-keepalive-timeout: 20s\n",
    "merge": b"x-tls: &tls\n  client-cert-auth: true\n  trusted-ca-file: ca\n"
             b"client-transport-security:\n  <<: [*tls, {cert-file: c}]\n  key-file: k\n",
    "members": b"name: a\ninitial-advertise-peer-urls: http://127.0.0.1:1\n"
               b"initial-cluster: |\n  a=http://127.0.0.1:1,\n  b=http://127.0.0.2:1\n",
    "aliases": b"a: &a [x, x]\nb: &b [*a, *a]\nc: [*b, *b]\nnmae: {\"json\": null}\n",
    "long": b"cors: " + repeated("a,", 8) + b"\nx: " + repeated("[", 4),
}
CONFIG_WORDS = ["<<: ", "&a ", "*a", "- ", ": ", "\n  ", "\r", "---\n", "? ", "!!str ", "|\n",
                "peer-transport-security:", "discovery-config:", "cipher-suites: ", "allowed-cn: ",
                "log-rotation-config-json: ", "election-timeout: ", "1e400", "0x10", "-1", "~"]

# --- nacos_fuzz ---

METADATA = ("metadata:\n- group: G\n  dataId: a.yaml\n  type: yaml\n  appName: null\n"
            "  desc: !!binary |-\n    YQFi\n- {group: H, dataId: b, desc: \"\\u540d\"}\n")
EXPORT = {".metadata.yml": METADATA, "G/a.yaml": "a: 1\r\n", "H/b": "b"}


def zipped(files):
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED) as archive:
        for path, content in files.items():
            archive.writestr(path, content)
    return packed.getvalue()


NACOS = {
    "zip": b"\0" + zipped(EXPORT),
    "files": b"\1" + "\0".join(f"top/{path}\n{text}" for path, text in EXPORT.items()).encode(),
    "old_files": b"\1.meta.yml\nG.a~yml.app=shop\r\n\0G/a.yml\na\0__MACOSX/G/._a.yml\nx",
    "meta": b'\2{"type":"YAML","appName":"a","desc":"\\ud83d\\ude00","content":"c","ips":"::1"}',
    "instance": b'\2{"ip":"10.0.0.1","port":80,"weight":0.5,"clusterName":"A","healthy":false,'
                b'"metadata":{"a":"b"}}',
    "metadata": b"\3" + METADATA.encode(),
    "not_utf8": b"\1.metadata.yml\nmetadata: [{group: G, dataId: a, desc: !!binary 5Lg=}]\0G/a\na",
}
NACOS_WORDS = ["../", "+meta", "\\", "&a ", "*a", "!!binary ", "encryptedDataKey: ", "~", "1e400",
               "nan", "\\u0000", '"enabled":', "\ufeff", "\u2028"]

# --- nacos_request_fuzz ---

REQUESTS = {
    "form": b"\0dataId=a&content=%E5%90%8D+1&" + repeated("a=&", 6),
    "long_form": b"\0" + b"a=&" * 1000 + b"a=",
    "parts": b'\1multipart/form-data; boundary="b"\n--b\r\nContent-Disposition: form-data; '
             b'name="file"; filename="f"\r\n\r\nzip\r\n--b--\r\n',
    "name_in_filename": b"\1a; name=b\nzip",
    "quote_in_filename": b'\1a"b\nzip',
    "listen": b"\2a.yaml\2G\2\1" + repeated("b:c\2G\2d41d8cd98f\2dev\1", 3),
}
REQUEST_WORDS = ["%0", "\r\n--b\r\n", "\r\n\r\n", "; name=", "../", "+meta", "public"]

# --- etcd_log_fuzz ---


def step(kind, content=b""):
    return bytes([kind, len(content)]) + content


PUT_COMMAND = b"\x22\x06\x0a\x01k\x12\x01v"
ETCD_LOG = {
    "regular": step(6, PUT_COMMAND) + step(6) + step(8) + step(7, PUT_COMMAND) + step(6),
    "txn": step(6, b"\x32\x0a\x12\x08\x12" + PUT_COMMAND[1:]),
    "snapshot": step(6) + step(5, b"\x08\x05\x10\x01") + step(3, b"\x08\x01\x18\x05")
                + step(2, b"\x10\x01\x18\x06"),
    "torn": step(6, PUT_COMMAND) + step(0, b"\x10" + bytes(40)),
    "many_leaders": repeated("\6\0\7\0", 6),
}

# --- oidc_fuzz ---

OIDC = {
    "settings": b"issuers:\n- {name: a, url: 'https://a', client-id: a, groups: {a: [a]}}",
    "discovery": b'{"issuer":"https://a","jwks_uri":"https://a/k","scopes_supported":["email"]}',
    "keys": b'{"alg":"EdDSA","iss":"https://a","aud":"a","sub":"a","exp":9,'
            b'"keys":[{"kty":"OKP","crv":"Ed25519","x":"' + b"E" * 43 + b'"}]}',
    "token": b"e30.e30.AA",
}
OIDC_WORDS = ["RSA", "RS256", "ES256", "P-256", "kid", "key_ops", "crit", "required-claims"]

# --- moment_fuzz ---

MOMENTS = {
    "revision": b"42",
    "now": b" now",
    "age": b"2 weeks 1h30.5m ago",
    "under_a_millisecond": b"0.1ms ago",
    "inexact": b"3110400001ms ago",
    "offset": b"2026-03-01T14:30:01.25+01:00",
    "skipped": b"2026-03-29 02:30",
    "repeated": b"2026-10-25 02:30:00",
}
MOMENT_WORDS = [" ago", "ms", "days", "UTC", "Z", ":60", "9999-12-31", "infinite-future", "36500d"]

# --- archive_fuzz ---


def log_object(*commands):
    """Its link has only the number of entries."""
    link = b"\x68" + bytes([len(commands)])
    header = b"datum-archive 1\n" + len(link).to_bytes(4, "big") + link
    entries = (bytes(9) + len(each).to_bytes(4, "big") + each for each in commands)
    return b"l" + bytes([len(header)]) + header + bytes(16) + b"".join(entries)


AGE_START = b"a\3age-encryption.org/v1\n"
AGE_STANZA = f"-> X25519 {'E' * 43}\n{'E' * 43}\n"
AGE_END = b"--- " + b"E" * 43 + b"\n" + bytes(40)
ARCHIVE = {
    "age": AGE_START + AGE_STANZA.encode() + AGE_END,
    "age_armor": b"a\3-----BEGIN AGE ENCRYPTED FILE-----\nYWdl\n-----END AGE ENCRYPTED FILE-----\n",
    "age_many_keys": AGE_START + repeated(AGE_STANZA, 6) + AGE_END,
    "age_chunks": b"a\7" + repeated("ab", 16),
    "heartbeat": log_object(),
    "entries": log_object(PUT_COMMAND, b"", PUT_COMMAND),
    "error": b"s\x64<Error><Code>ExpiredToken</Code><Message>SECRET&#27;</Message></Error>",
    "uploads": b"s\0<ListMultipartUploadsResult><Upload><Initiated>2026-03-01T12:00:00.000Z"
               b"</Initiated></Upload></ListMultipartUploadsResult>",
    "deep": b"s\0" + repeated("<a>", 14),
}
ARCHIVE_WORDS = ["-> scrypt ", "<ErrorResponse>", "<![CDATA[", "<!DOCTYPE ", "infinite-future"]

SCHEMA = (b"required: [a]\nproperties: {a: {items: {$ref: '#'}, uniqueItems: true}}\n"
          b"additionalProperties: {oneOf: [{enum: [1, x]}, {pattern: ^a+$, multipleOf: 2}]}\n\1")
VALUES = {
    "json": SCHEMA + b'{"a": [1, {"a": null}], "b": "aa"}',
    "yaml": SCHEMA + b"a: [&x {a: !!int 010}, {<<: *x, b: on}]\n---\nspring.profiles: a\n",
    "properties": SCHEMA + b"a[0].a=\\u00e9\\\n  b\n#---\nb.c : 4\n",
    "aliases": SCHEMA + b"- &a x\n" + repeated("- &b [*a, *a]\n- &a [*b, *b]\n", 2),
    "long": SCHEMA + b"b: " + repeated("a", 12),
}
VALUE_WORDS = ["anyOf: ", "not: ", "if: ", "then: ", "const: ", "dependencies: ", "contains: ",
               "patternProperties: ", "propertyNames: ", "format: uri", "type: ", "%TAG ", "? "]

REPEAT_WORD = '"\\xfe\\xed\\x02\\x0a"\n'


def quoted(word):
    """The word as a line of a libFuzzer dictionary."""
    return '"' + "".join(f"\\x{byte:02x}" for byte in word.encode()) + '"\n'


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    directory = pathlib.Path(sys.argv[1])
    # The first byte of an input for a connection is the size of the pieces in which it arrives.
    # For audit lines, it chooses the method.
    for target, seeds, words, sizes in (("http1_fuzz", HTTP1, HTTP1_WORDS, (0, 1, 30)),
                                        ("http2_fuzz", HTTP2, HTTP2_WORDS, (0, 1, 30)),
                                        ("audit_fuzz", AUDIT, [], (0, 1, 2, 3)),
                                        ("config_fuzz", CONFIG, CONFIG_WORDS, (None,)),
                                        ("nacos_fuzz", NACOS, NACOS_WORDS, (None,)),
                                        ("nacos_request_fuzz", REQUESTS, REQUEST_WORDS, (None,)),
                                        ("etcd_log_fuzz", ETCD_LOG, [], (None,)),
                                        ("oidc_fuzz", OIDC, OIDC_WORDS, (None,)),
                                        ("moment_fuzz", MOMENTS, MOMENT_WORDS, (None,)),
                                        ("archive_fuzz", ARCHIVE, ARCHIVE_WORDS, (None,)),
                                        ("value_fuzz", VALUES, VALUE_WORDS, (None,)),
                                        ("gateway_fuzz", GATEWAY, GATEWAY_WORDS, (None,))):
        (directory / target).mkdir(parents=True, exist_ok=True)
        (directory / f"{target}.dict").write_text("".join(map(quoted, words)) + REPEAT_WORD)
        for name, content in seeds.items():
            for size in sizes:
                prefix = b"" if size is None else bytes([size])
                suffix = "" if size is None else f"_{size}"
                (directory / target / (name + suffix)).write_bytes(prefix + content)


if __name__ == "__main__":
    main()
