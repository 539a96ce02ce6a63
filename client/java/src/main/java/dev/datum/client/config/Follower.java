// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.google.protobuf.ByteString;
import dev.datum.client.etcdserverpb.RangeRequest;
import dev.datum.client.etcdserverpb.RangeResponse;
import dev.datum.client.etcdserverpb.WatchCreateRequest;
import dev.datum.client.etcdserverpb.WatchResponse;
import dev.datum.client.mvccpb.Event;
import dev.datum.client.mvccpb.KeyValue;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ThreadLocalRandom;

/** Makes the views of a Config. It uses one member at a time, and takes them in turn. */
final class Follower implements Runnable {
  /** Wakes Config.open after a load, or when all endpoints have failed. */
  record News(String text, boolean isRefusal) {}

  /** What the follower has learned from its failures since it last fell back. */
  private static final class Round {
    int asked;
    String standby;
    News refusal;
  }

  private static final ByteString ZERO = ByteString.copyFrom(new byte[1]);
  private static final long FIRST_PAGE_KEYS = 16;
  private static final long PAGE_KEYS_MAX = 2000;
  private static final long PAGE_BYTES = 4 << 20;

  private final Config config;
  private final Options options;
  private final Queue<News> news;
  private final ByteString prefix;
  private final List<RangeRequest> ranges;
  // These are reset when a watch works on a cluster in charge, which is no standby and not fenced.
  private final Causes told = new Causes();
  private int failures;
  private Round round = new Round();

  Follower(Config config, Options options, Queue<News> news) {
    this.config = config;
    this.options = options;
    this.news = news;
    prefix = ByteString.copyFromUtf8(options.prefix);
    ranges = options.followed.stream().map(Follower::rangeOf).toList();
  }

  private static RangeRequest rangeOf(String followed) {
    ByteString prefix = ByteString.copyFromUtf8(followed);
    byte[] end = prefix.toByteArray();
    // UTF-8 has no byte 0xff, so this does not overflow.
    if (end.length > 0) {
      end[end.length - 1]++;
    }
    return RangeRequest.newBuilder()
        .setKey(prefix.isEmpty() ? ZERO : prefix)
        .setRangeEnd(prefix.isEmpty() ? ZERO : ByteString.copyFrom(end))
        .build();
  }

  @Override
  public void run() {
    int members = options.endpoints.size();
    ThreadLocalRandom random = ThreadLocalRandom.current();
    for (int turn = random.nextInt(members); !config.closed(); ) {
      String endpoint = options.endpoints.get(turn);
      turn = (turn + 1) % members;
      int rounds = Math.min(failures / members, 5);
      try {
        try (Session session = new Session(options, endpoint, patience())) {
          follow(session);
        } catch (IOException | RuntimeException | Error error) {
          // If this thread ended, the view would seem current for ever.
          fail(endpoint, error);
        }
        if (mayFallBack()) {
          turn = fallBack().map(options.endpoints::indexOf).orElse(turn);
        }
        // Applications must not all come back at the same moment.
        Thread.sleep(random.nextLong(50L << rounds));
      } catch (InterruptedException error) {
        // Only a closed Config ends the loop: a callback may have left the interrupt.
        continue;
      }
    }
  }

  /** The timeout. It grows with the failures, because a page may need longer on a slow link. */
  private Duration patience() {
    return options.timeout.multipliedBy(1 + Math.min(failures / options.endpoints.size(), 5));
  }

  private static News newsOf(String endpoint, Throwable error) {
    Status.Code code = Status.fromThrowable(error).getCode();
    return new News(
        endpoint + ": " + Causes.textOf(error),
        code == Status.Code.PERMISSION_DENIED || code == Status.Code.INVALID_ARGUMENT);
  }

  private void fail(String endpoint, Throwable error) {
    failures++;
    round.asked++;
    if (error instanceof Session.StandbyException) {
      round.standby = endpoint;
    } else {
      reportOnce(endpoint, error);
    }
    News failure = newsOf(endpoint, error);
    if (failure.isRefusal()) {
      // A refused login counts only after all endpoints were asked: a standby or a fenced cluster
      // may have outdated users.
      round.refusal = failure;
    }
    int members = options.endpoints.size();
    View view = config.stored();
    if (failures > members && view != null && !view.stale()) {
      config.publish(new View(view.values, view.revision(), true, options), List.of());
    }
    if (failures >= members && !mayFallBack()) {
      news.offer(Objects.requireNonNullElse(round.refusal, failure));
    }
  }

  private void reportOnce(String endpoint, Throwable error) {
    String text = newsOf(endpoint, error).text();
    if (told.isNew(endpoint, text)) {
      config.report(new IOException(text, error));
    }
  }

  private boolean mayFallBack() {
    if (round.standby == null || round.asked < options.endpoints.size()) {
      return false;
    }
    View view = config.stored();
    // A password that only the standby still takes must not start the application.
    return view == null ? round.refusal == null : view.stale();
  }

  /** Follows standbys until a cluster in charge answers, and returns its endpoint. */
  private Optional<String> fallBack() throws InterruptedException {
    String standby = round.standby;
    round = new Round();
    try (Probers probers = new Probers(options, ranges.get(0), patience(), this::reportOnce)) {
      probers.start();
      while (standby != null && !config.closed()) {
        visitStandby(standby, probers);
        standby = config.closed() ? null : probers.awaitStandby();
      }
      return Optional.ofNullable(probers.inCharge());
    } catch (OutOfMemoryError noThread) {
      config.report(noThread);
      return Optional.empty();
    }
  }

  private void visitStandby(String standby, Probers probers) throws InterruptedException {
    reportOnce(standby, new IOException("no cluster in charge answers, so this standby is used"));
    try (Session session = new Session(options, standby, patience())) {
      probers.closeWhenFound(session);
      followStandby(session);
    } catch (IOException | RuntimeException | Error error) {
      if (probers.inCharge() == null) {
        failures++;
        reportOnce(standby, error);
        news.offer(newsOf(standby, error));
      }
    }
  }

  /** Sends no reports, because nobody waits for them there. */
  private void followStandby(Session session) throws InterruptedException {
    session.allowStale();
    while (!config.closed()) {
      long revision = newestRevision(session);
      if (revision >= config.knownRevision()) {
        followUntilCompacted(session, revision, () -> {});
      } else {
        news.offer(new News("the standby is behind the cache file", false));
        Probers.rest();
      }
    }
  }

  /**
   * Begins with a load. The cluster may have been restored from a backup since the last session,
   * and neither its id nor its revision need show that.
   */
  private void follow(Session session) throws InterruptedException {
    long revision = newestRevision(session);
    config.reporter.forget();
    List<Thread> reports = new ArrayList<>();
    Runnable report =
        () -> {
          if (reports.isEmpty()) {
            reports.add(config.reporter.start(session, config));
          }
        };
    try {
      // The very first report may bring a trial, which needs the keys.
      if (config.stored() != null) {
        report.run();
      }
      while (!config.closed()) {
        followUntilCompacted(session, revision, report);
        revision = newestRevision(session);
      }
    } finally {
      reports.forEach(Thread::interrupt);
    }
  }

  private long newestRevision(Session session) {
    return session.newestRevision(ranges.get(0));
  }

  private void followUntilCompacted(Session session, long revision, Runnable afterLoad)
      throws InterruptedException {
    // A watch that begins after the newest revision gets no progress. So these repeat a revision.
    WatchCreateRequest.Builder watch = WatchCreateRequest.newBuilder().setStartRevision(revision);
    try {
      load(session, revision);
      afterLoad.run();
      session.watch(
          ranges.stream()
              .map(range -> watch.setKey(range.getKey()).setRangeEnd(range.getRangeEnd()).build())
              .toList(),
          response -> take(session, response));
    } catch (StatusRuntimeException error) {
      if (error.getStatus().getCode() != Status.Code.OUT_OF_RANGE) {
        throw error;
      }
    }
  }

  private void read(
      Session session, RangeRequest range, long at, Map<ByteString, ByteString> values) {
    RangeRequest.Builder request = range.toBuilder().setRevision(at).setLimit(FIRST_PAGE_KEYS);
    for (boolean more = true; more; ) {
      long keys = request.getLimit();
      RangeResponse page;
      try {
        page = session.range(request.build());
      } catch (StatusRuntimeException error) {
        if (!Session.isTooLarge(error) || keys == 1) {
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
  }

  private void load(Session session, long at) {
    // At the start, do not wait for a rate limit until each member has failed once, so that open
    // can use the cache file.
    if (config.stored() != null || failures >= options.endpoints.size()) {
      session.waitForLimit();
    }
    Map<ByteString, ByteString> values = new HashMap<>();
    ranges.forEach(range -> read(session, range, at, values));
    config.publishLoad(new View(values, at, session.stale(), options));
    news.offer(new News("loaded", false));
  }

  /** A response has whole revisions of one range. */
  private void take(Session session, WatchResponse response) {
    if (!session.stale()) {
      failures = 0;
      round = new Round();
      told.clear();
    }
    View before = config.stored();
    List<Event> events =
        response.getEventsList().stream()
            .filter(event -> event.getKv().getModRevision() > before.revision())
            .toList();
    if (events.isEmpty()) {
      return;
    }
    if (ranges.size() > 1) {
      session.waitForLimit();
      // The same revision may have changed another range, whose response is still to come.
      load(session, newestRevision(session));
      return;
    }
    Map<ByteString, ByteString> values = new HashMap<>(before.values);
    Set<String> names = new TreeSet<>();
    for (Event event : events) {
      KeyValue datum = event.getKv();
      names.add(nameOf(datum).toStringUtf8());
      if (event.getType() == Event.EventType.DELETE) {
        values.remove(nameOf(datum));
      } else {
        values.put(nameOf(datum), datum.getValue());
      }
    }
    long revision = events.get(events.size() - 1).getKv().getModRevision();
    config.publish(new View(values, revision, session.stale(), options), List.copyOf(names));
  }

  private ByteString nameOf(KeyValue datum) {
    return datum.getKey().substring(prefix.size());
  }
}
