// SPDX-License-Identifier: Apache-2.0
package dev.datum.compat;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.Auth;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.options.WatchOption;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;

/** Uses jetcd while its token expires and its rights change. Tokens must last 5 seconds. */
public final class JetcdRights {
  private JetcdRights() {}

  public static void main(String[] arguments) throws Exception {
    String[] endpoints = System.getenv("ENDPOINTS").split(",");
    Client client = Connection.to(endpoints);
    ByteSequence app = ByteSequence.from("app", UTF_8);
    ByteSequence key = ByteSequence.from("jetcd/right", UTF_8);
    long first = client.getKVClient().put(key, app).get(30, SECONDS).getHeader().getRevision();
    BlockingQueue<Object> watched = new LinkedBlockingQueue<>();
    client.getWatchClient().watch(key, WatchOption.builder().withRevision(first + 1).build(),
        response -> watched.addAll(response.getEvents()), (Throwable error) -> watched.add(error));

    SECONDS.sleep(7);
    client.getKVClient().put(key, app).get(30, SECONDS);
    Object event = watched.poll(30, SECONDS);
    if (event == null || event instanceof Throwable) {
      throw new AssertionError("the watch did not outlive its token: " + event);
    }

    Auth root = Connection.of("root", endpoints).getAuthClient();
    root.userRevokeRole(app, app).get(30, SECONDS);
    if (!(watched.poll(30, SECONDS) instanceof Throwable)) {
      throw new AssertionError("the watch was lost without an error");
    }
    try {
      client.getKVClient().put(key, app).get(30, SECONDS);
      throw new AssertionError("a put without the right was accepted");
    } catch (ExecutionException error) {
      if (!error.toString().contains("permission denied")) throw error;
    }
    Connection.of("root", endpoints).getAuthClient().userGrantRole(app, app).get(30, SECONDS);
    client.getKVClient().put(key, app).get(30, SECONDS);
    System.exit(0);
  }
}
