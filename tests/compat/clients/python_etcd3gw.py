# SPDX-License-Identifier: Apache-2.0
# packages: etcd3gw==2.8.0
"""Uses each member through PyPI's etcd3gw, which speaks to the JSON gateway."""

import base64
import os
import threading

import etcd3gw


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def use(client, prefix):
    client.put(prefix + "a", "1")
    assert client.get(prefix + "a") == [b"1"]
    answer = client.transaction({
        "compare": [{"key": encoded(prefix + "a"), "result": "EQUAL", "target": "VALUE",
                     "value": encoded("1")}],
        "success": [{"request_put": {"key": encoded(prefix + "a"), "value": encoded("2")}}],
        "failure": []})
    assert answer["succeeded"], answer
    assert [value for value, _ in client.get_prefix(prefix)] == [b"2"]

    events, cancel = client.watch(prefix + "watched")
    writer = threading.Thread(target=client.put, args=(prefix + "watched", "new"))
    writer.start()
    assert next(iter(events))["kv"]["value"] == b"new"
    cancel()
    writer.join()

    # The id has more digits than a floating point number can hold.
    lease = client.lease(ttl=60)
    client.put(prefix + "leased", "1", lease=lease)
    assert lease.refresh() == 60
    assert lease.keys() == [(prefix + "leased").encode()], lease.keys()
    lease.revoke()
    assert client.get(prefix + "leased") == []

    with client.lock(prefix + "lock", ttl=30) as lock:
        assert lock.is_acquired()
        assert not client.lock(prefix + "lock", ttl=30).acquire()


# These variables would replace the CA of the test.
for variable in ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"):
    os.environ.pop(variable, None)

for endpoint in os.environ["ENDPOINTS"].split(","):
    host, port = endpoint.split(":")
    use(etcd3gw.client(host=host, port=int(port), protocol=os.environ["SCHEME"], timeout=10,
                       ca_cert=os.environ.get("CACERT"), cert_cert=os.environ.get("CERT"),
                       cert_key=os.environ.get("KEY")),
        f"etcd3gw/{endpoint}/")
