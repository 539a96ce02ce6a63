// SPDX-License-Identifier: Apache-2.0

package dev.datum.compat;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Response;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.kv.GetResponse;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.support.Observers;
import io.etcd.jetcd.watch.WatchResponse;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** The load of tests/go/disturb with jetcd's defaults. It prints what it sees, and Go counts. */
public final class JetcdDisturbed {
  private static final ByteSequence KEY = bytes("jetcd");

  private JetcdDisturbed() {}

  /** Runs until its input ends. The arguments are the endpoints. */
  public static void main(String[] endpoints) throws Exception {
    Client client = Connection.to(endpoints);
    // Until a line comes, only the member to disturb can be reached. So it gets the leases' stream.
    keepLease(client, "lease");
    client.getLockClient().lock(bytes("jetcd-lock"), keepLease(client, "lock")).get();
    say("ready", "leases", "");
    System.in.read();
    // The traffic of the other calls would keep this connection open in a firewall.
    Client quiet = Connection.to(endpoints);
    // Once all connections are open, round robin gives each member a watch of each kind.
    for (Client each : List.of(client, quiet)) {
      Set<Long> members = new HashSet<>();
      for (; members.size() < endpoints.length; Thread.sleep(50)) {
        members.add(each.getKVClient().get(KEY).get().getHeader().getMemberId());
      }
    }
    for (int i = 0; i < endpoints.length; i++) {
      watch(client, "plain-" + i, "busy/key", false);
      watch(client, "require-leader-" + i, "busy/key", true);
      watch(quiet, "quiet-" + i, "quiet/key", false);
    }
    repeat("put", 50, () -> {
      Response.Header header = client.getKVClient().put(KEY, KEY).get(5, SECONDS).getHeader();
      return answer(header, header.getRevision());
    });
    repeat("get", 50, () -> get(client, false));
    repeat("serializable", 50, () -> get(client, true));
    repeat("new-watch", 1000, () -> newWatch(client));
    say("ready", "all", "");
    System.in.readAllBytes();
    System.exit(0);
  }

  /** Describes an error on one line. */
  public static String text(Throwable error) {
    return error.toString().replace('\n', ' ');
  }

  private static String get(Client client, boolean serializable) throws Exception {
    GetOption option = GetOption.builder().withSerializable(serializable).build();
    GetResponse got = client.getKVClient().get(KEY, option).get(5, SECONDS);
    long written = got.getKvs().isEmpty() ? 0 : got.getKvs().get(0).getModRevision();
    return answer(got.getHeader(), written);
  }

  private static String newWatch(Client client) throws Exception {
    CompletableFuture<WatchResponse> created = new CompletableFuture<>();
    CompletableFuture<Long> first = new CompletableFuture<>();
    Watch.Listener listener = Watch.listener(response -> {
      created.complete(response);
      response.getEvents().forEach(event -> first.complete(event.getKeyValue().getModRevision()));
    }, created::completeExceptionally);
    WatchOption option = WatchOption.builder().withCreateNotify(true).build();
    try (Watch.Watcher watcher = client.getWatchClient().watch(KEY, option, listener)) {
      created.get(5, SECONDS);
      return "0 0 " + first.completeOnTimeout(0L, 5, SECONDS).get();
    }
  }

  private static void watch(Client client, String name, String key, boolean requireLeader)
      throws Exception {
    say("watch", name, "");
    CompletableFuture<WatchResponse> created = new CompletableFuture<>();
    WatchOption option =
        WatchOption.builder().withRequireLeader(requireLeader).withCreateNotify(true).build();
    client.getWatchClient().watch(bytes(key), option, Watch.listener(
        response -> {
          created.complete(response);
          response.getEvents().forEach(e -> say("event", name, e.getKeyValue().getModRevision()));
        },
        error -> say("interrupted", name, text(error)),
        () -> say("ended", name, "onCompleted")));
    created.get();
  }

  private static long keepLease(Client client, String name) throws Exception {
    long id = client.getLeaseClient().grant(10).get().getID();
    say("lease", name, id);
    client.getLeaseClient().keepAlive(id, Observers.<LeaseKeepAliveResponse>builder()
        .onError(error -> say("interrupted", name, text(error)))
        .onCompleted(() -> say("ended", name, "onCompleted"))
        .build());
    return id;
  }

  private static void repeat(String caller, long pauseMillis, Callable<String> call) {
    Executors.newSingleThreadScheduledExecutor().scheduleWithFixedDelay(() -> {
      say("begin", caller, "");
      try {
        say("answer", caller, call.call());
      } catch (Exception error) {
        say("failed", caller, text(error));
      }
    }, 0, pauseMillis, TimeUnit.MILLISECONDS);
  }

  private static String answer(Response.Header header, long written) {
    return Long.toUnsignedString(header.getMemberId()) + " " + header.getRevision() + " " + written;
  }

  private static void say(String verb, String name, Object rest) {
    System.out.println("jetcd " + verb + " " + name + " " + rest);
  }

  private static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }
}
