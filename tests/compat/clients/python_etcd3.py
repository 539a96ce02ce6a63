# SPDX-License-Identifier: Apache-2.0
# packages: etcd3==0.12.0 protobuf==3.20.3 tenacity==6.3.1
# users: as app
"""Uses each member through PyPI's etcd3, which speaks gRPC. With PASSWORD, it logs in as app."""

import os
import queue

import etcd3
import grpc
from etcd3 import etcdrpc


def use(client, prefix):
    client.put(prefix + "a", "1")
    assert client.get(prefix + "a")[0] == b"1"
    succeeded, _ = client.transaction(
        compare=[client.transactions.value(prefix + "a") == "1"],
        success=[client.transactions.put(prefix + "a", "2")],
        failure=[])
    assert succeeded
    assert [value for value, _ in client.get_prefix(prefix)] == [b"2"]

    events = queue.Queue()
    watch = client.add_watch_callback(prefix + "watched", events.put)
    client.put(prefix + "watched", "new")
    assert events.get(timeout=10).events[0].value == b"new"
    client.cancel_watch(watch)

    lease = client.lease(60)
    client.put(prefix + "leased", "1", lease=lease)
    assert lease.refresh()[0].TTL == 60
    lease.revoke()
    assert client.get(prefix + "leased")[0] is None

    with client.lock(prefix + "lock", ttl=30) as lock:
        assert lock.is_acquired()
        assert not client.lock(prefix + "lock", ttl=30).acquire(timeout=0)
    assert not lock.is_acquired()


def change_rights(client, root):
    """An administrator takes the right of the client away, and gives it back."""
    auth = etcdrpc.AuthStub(root.channel)
    auth.UserRevokeRole(etcdrpc.AuthUserRevokeRoleRequest(name="app", role="app"),
                        metadata=root.metadata)
    try:
        client.put("etcd3/right", "1")
        raise AssertionError("a put without the right was accepted")
    except grpc.RpcError as error:
        assert error.code() == grpc.StatusCode.PERMISSION_DENIED, error
    auth.UserGrantRole(etcdrpc.AuthUserGrantRoleRequest(user="app", role="app"),
                       metadata=root.metadata)
    # This client never logs in again, so its token must still be valid.
    client.put("etcd3/right", "2")


def connect(address, user):
    host, port = address.split(":")
    return etcd3.client(host=host, port=int(port), timeout=10,
                        ca_cert=os.environ.get("CACERT"), cert_cert=os.environ.get("CERT"),
                        cert_key=os.environ.get("KEY"),
                        user=user if "PASSWORD" in os.environ else None,
                        password=os.environ.get("PASSWORD"))


endpoints = os.environ["ENDPOINTS"].split(",")
for endpoint in endpoints:
    with connect(endpoint, "app") as connected:
        if "PASSWORD" in os.environ:
            with connect(endpoint, "root") as administrator:
                change_rights(connected, administrator)
        use(connected, f"etcd3/{endpoint}/")
        assert len(list(connected.members)) == len(endpoints)
