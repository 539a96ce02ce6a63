# SPDX-License-Identifier: Apache-2.0
# packages: etcd3==0.12.0 protobuf==3.20.3 tenacity==6.3.1
# users: as app
# scenario: expire_token --auth-token-ttl=5
# scenario: restart_member --auth-token-ttl=15
"""Uses each member through PyPI's etcd3, which speaks gRPC. With PASSWORD, it logs in as app."""

import os
import queue
import signal
import sys
import time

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


def watch_key(client, key, **options):
    """Returns a queue that gets the responses and errors of a new watch."""
    events = queue.Queue()
    try:
        client.add_watch_callback(key, events.put, **options)
    except grpc.RpcError as error:
        events.put(error)
    return events


def assert_put_fails(client, code):
    try:
        client.put("etcd3/refused", "1")
        raise AssertionError(f"a put was accepted instead of {code}")
    except grpc.RpcError as error:
        assert error.code() == code and error.details().startswith("etcdserver: "), error


def change_rights(client, root):
    """An administrator takes the right of the client away, and gives it back."""
    events = watch_key(client, "etcd3/right")
    auth = etcdrpc.AuthStub(root.channel)
    auth.UserRevokeRole(etcdrpc.AuthUserRevokeRoleRequest(name="app", role="app"),
                        metadata=root.metadata)
    assert events.get(timeout=30).code() == grpc.StatusCode.PERMISSION_DENIED
    assert_put_fails(client, grpc.StatusCode.PERMISSION_DENIED)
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


def expire_token(endpoint):
    """This client never logs in again. Its calls fail after the expiry, but its watches go on."""
    client = connect(endpoint, "app")
    events = watch_key(client, "etcd3/expiry")
    time.sleep(7)
    assert_put_fails(client, grpc.StatusCode.UNAUTHENTICATED)
    connect(endpoint, "app").put("etcd3/expiry", "1")
    assert events.get(timeout=30).events[0].value == b"1", "a watch outlives its token"
    second = watch_key(client, "etcd3/another")
    connect(endpoint, "app").put("etcd3/another", "2")
    assert second.get(timeout=30).events[0].value == b"2", "an open stream serves a new watch"


def restart_member(endpoint):
    """The watch reports the lost connection, and can be resumed with a token older than its TTL."""
    client = connect(endpoint, "app")
    for _ in range(17):
        time.sleep(1)
        client.get("etcd3/restart")
    revision = client.put("etcd3/restart", "1").header.revision
    events = watch_key(client, "etcd3/restart")
    os.kill(int(os.environ["WITH_CLUSTER_PID"]), signal.SIGUSR1)
    assert isinstance(events.get(timeout=30), grpc.RpcError)
    deadline = time.monotonic() + 60
    while True:
        try:
            client.put("etcd3/restart", "2")
            # The client may give a new watch the error of its last attempt during the outage.
            events = watch_key(client, "etcd3/restart", start_revision=revision + 1)
            break
        except (etcd3.exceptions.ConnectionFailedError, etcd3.exceptions.ConnectionTimeoutError):
            assert time.monotonic() < deadline, "the member has not come back"
            time.sleep(0.2)
    assert events.get(timeout=30).events[0].value == b"2"
    use(client, "etcd3/restarted/")


def use_each(endpoints):
    for endpoint in endpoints:
        with connect(endpoint, "app") as client:
            if "PASSWORD" in os.environ:
                with connect(endpoint, "root") as root:
                    change_rights(client, root)
            use(client, f"etcd3/{endpoint}/")
            assert len(list(client.members)) == len(endpoints)


SCENARIOS = {"expire_token": expire_token, "restart_member": restart_member}
if len(sys.argv) > 1:
    SCENARIOS[sys.argv[1]](os.environ["ENDPOINTS"])
else:
    use_each(os.environ["ENDPOINTS"].split(","))
