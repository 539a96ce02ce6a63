// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.google.protobuf.ByteString;
import dev.datum.client.etcdserverpb.RangeRequest;
import dev.datum.client.etcdserverpb.RangeResponse;
import dev.datum.client.etcdserverpb.ResponseHeader;
import dev.datum.client.etcdserverpb.WatchCreateRequest;
import dev.datum.client.etcdserverpb.WatchResponse;
import dev.datum.client.mvccpb.Event;
import dev.datum.client.mvccpb.KeyValue;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;

/** Makes the views of a Config. It uses one member at a time, and takes them in turn. */
final class Follower implements Runnable {
  /** Follows a load, a refusal, or a round without an answer. */
  record News(String text, boolean isRefusal) {}

  private static final ByteString ZERO = ByteString.copyFrom(new byte[1]);
  private static final long FIRST_PAGE_KEYS = 16;
  private static final long PAGE_KEYS_MAX = 2000;
  private static final long PAGE_BYTES = 4 << 20;

  private final Config config;
  private final Options options;
  private final Queue<News> news;
  private final ByteString prefix;
  private final RangeRequest range;
  private long clusterId;
  // The view is known to be that of this revision. 0: it must be loaded.
  private long revision;
  // Sessions since the last one that was current.
  private int failures;

  Follower(Config config, Options options, Queue<News> news) {
    this.config = config;
    this.options = options;
    this.news = news;
    prefix = ByteString.copyFromUtf8(options.prefix);
    byte[] end = prefix.toByteArray();
    // UTF-8 has no byte 0xff, so this does not overflow.
    if (end.length > 0) {
      end[end.length - 1]++;
    }
    range =
        RangeRequest.newBuilder()
            .setKey(prefix.isEmpty() ? ZERO : prefix)
            .setRangeEnd(prefix.isEmpty() ? ZERO : ByteString.copyFrom(end))
            .build();
  }

  @Override
  public void run() {
    int members = options.endpoints.size();
    ThreadLocalRandom random = ThreadLocalRandom.current();
    for (int turn = random.nextInt(members); !config.closed(); turn = (turn + 1) % members) {
      String endpoint = options.endpoints.get(turn);
      int rounds = Math.min(failures / members, 5);
      // On a slow link, a large revision may need more time.
      Duration patience = options.timeout.multipliedBy(1 + rounds);
      try {
        try (Session session = new Session(options, endpoint, patience)) {
          follow(session);
        } catch (RuntimeException | Error error) {
          // If this thread ended, the view would seem current for ever.
          fail(endpoint, error);
        }
        // Applications must not all come back at the same moment.
        Thread.sleep(random.nextLong(50L << rounds));
      } catch (InterruptedException error) {
        // Only a closed Config ends the loop: a callback may have left the interrupt.
        continue;
      }
    }
  }

  private void fail(String endpoint, Throwable error) {
    int members = options.endpoints.size();
    Status.Code code = Status.fromThrowable(error).getCode();
    boolean isRefusal =
        code == Status.Code.PERMISSION_DENIED || code == Status.Code.INVALID_ARGUMENT;
    Throwable cause = error.getCause();
    String text =
        endpoint + ": " + error.getMessage() + (cause == null ? "" : ": " + cause.getMessage());
    if (++failures <= members) {
      config.report(new IOException(text, error));
    }
    if (failures >= members || isRefusal) {
      news.offer(new News(text, isRefusal));
    }
    View view = config.view();
    if (failures > members && view != null && !view.stale()) {
      config.publish(new View(view.values, view.revision(), true), List.of());
    }
  }

  private void follow(Session session) throws InterruptedException {
    while (!config.closed()) {
      // This read is linearizable. It also fails if the user may not read the prefix.
      ResponseHeader now =
          session.range(range.toBuilder().setLimit(1).setKeysOnly(true).build()).getHeader();
      try {
        // The cluster may have been restored from a backup.
        if (revision == 0 || now.getClusterId() != clusterId || now.getRevision() < revision) {
          revision = 0;
          clusterId = now.getClusterId();
          load(session, now.getRevision());
        }
        // A watch that begins after the newest revision gets no progress. So this one repeats a
        // revision.
        session.watch(
            WatchCreateRequest.newBuilder()
                .setKey(range.getKey())
                .setRangeEnd(range.getRangeEnd())
                .setStartRevision(revision)
                .build(),
            response -> take(response, now.getRevision()));
      } catch (StatusRuntimeException error) {
        if (error.getStatus().getCode() != Status.Code.OUT_OF_RANGE) {
          throw error;
        }
        // The revision is compacted.
        revision = 0;
      }
    }
  }

  private void load(Session session, long at) {
    Map<ByteString, ByteString> values = new HashMap<>();
    RangeRequest.Builder request = range.toBuilder().setRevision(at).setLimit(FIRST_PAGE_KEYS);
    for (boolean more = true; more; ) {
      long keys = request.getLimit();
      RangeResponse page;
      try {
        page = session.range(request.build());
      } catch (StatusRuntimeException error) {
        if (error.getStatus().getCode() != Status.Code.RESOURCE_EXHAUSTED || keys == 1) {
          throw error;
        }
        request.setLimit(Math.max(keys / 8, 1));
        continue;
      }
      for (KeyValue datum : page.getKvsList()) {
        values.put(nameOf(datum), datum.getValue());
        request.setKey(datum.getKey().concat(ZERO));
      }
      long fitting = Math.max(1, keys * PAGE_BYTES / page.getSerializedSize());
      request.setLimit(Math.min(fitting, Math.min(4 * keys, PAGE_KEYS_MAX)));
      more = page.getMore();
    }
    View view = config.view();
    Map<ByteString, ByteString> before = view == null ? Map.of() : view.values;
    List<String> names =
        Stream.concat(before.keySet().stream(), values.keySet().stream())
            .filter(name -> !Objects.equals(before.get(name), values.get(name)))
            .map(ByteString::toStringUtf8)
            .distinct()
            .sorted()
            .toList();
    revision = at;
    config.publish(new View(values, at, false), names);
    news.offer(new News("loaded", false));
  }

  /** A response has whole revisions. The view is current once it has reached `current`. */
  private void take(WatchResponse response, long current) {
    View before = config.view();
    Map<ByteString, ByteString> values = before.values;
    Set<String> names = new TreeSet<>();
    long known = revision;
    for (Event event : response.getEventsList()) {
      KeyValue datum = event.getKv();
      if (datum.getModRevision() <= known) {
        continue;
      }
      if (names.isEmpty()) {
        values = new HashMap<>(values);
      }
      names.add(nameOf(datum).toStringUtf8());
      if (event.getType() == Event.EventType.DELETE) {
        values.remove(nameOf(datum));
      } else {
        values.put(nameOf(datum), datum.getValue());
      }
      revision = datum.getModRevision();
    }
    long viewRevision = names.isEmpty() ? before.revision() : revision;
    if (response.getEventsCount() == 0) {
      revision = Math.max(revision, response.getHeader().getRevision());
    }
    failures = revision >= current ? 0 : failures;
    boolean stale = before.stale() && revision < current;
    if (!names.isEmpty() || stale != before.stale()) {
      config.publish(new View(values, viewRevision, stale), List.copyOf(names));
    }
  }

  private ByteString nameOf(KeyValue datum) {
    return datum.getKey().substring(prefix.size());
  }
}
