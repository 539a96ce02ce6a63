// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import dev.datum.client.etcdserverpb.RangeRequest;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BiConsumer;

/**
 * Looks for a cluster in charge while the follower reads from a standby. Each endpoint has its own
 * thread, so that the silent hosts of a lost site do not delay noticing a promotion.
 */
final class Probers implements AutoCloseable {
  private final Options options;
  private final RangeRequest range;
  private final Duration patience;
  private final BiConsumer<String, Throwable> onError;
  private final List<Thread> threads = new ArrayList<>();
  private volatile boolean closed;
  // This object's lock guards the fields below.
  private String inCharge;
  private String standby;
  private Session followed;

  Probers(
      Options options,
      RangeRequest range,
      Duration patience,
      BiConsumer<String, Throwable> onError) {
    this.options = options;
    this.range = range;
    this.patience = patience;
    this.onError = onError;
  }

  /** Takes about a second. Applications must not all ask at the same moment. */
  static void rest() throws InterruptedException {
    Thread.sleep(ThreadLocalRandom.current().nextLong(500, 1500));
  }

  void start() {
    for (String endpoint : options.endpoints) {
      Thread thread = new Thread(() -> probe(endpoint), "datum-config-scout");
      thread.setDaemon(true);
      threads.add(thread);
      thread.start();
    }
  }

  /** Returns the endpoint that was found, or null. */
  synchronized String inCharge() {
    return inCharge;
  }

  /** Waits for the next answer of a standby. Returns null when a cluster in charge is found. */
  synchronized String awaitStandby() throws InterruptedException {
    standby = null;
    while (standby == null && inCharge == null) {
      wait();
    }
    return inCharge == null ? standby : null;
  }

  /** Closing the session wakes the follower. An interrupt could hit the application's callback. */
  synchronized void closeWhenFound(Session session) {
    followed = session;
    if (inCharge != null) {
      session.close();
    }
  }

  @Override
  public void close() {
    closed = true;
    threads.forEach(Thread::interrupt);
  }

  private void probe(String endpoint) {
    try {
      while (!closed) {
        try (Session session = new Session(options, endpoint, patience)) {
          askWhileReadOnly(session, endpoint);
          foundInCharge(endpoint);
          return;
        } catch (IOException | RuntimeException | Error error) {
          if (!closed) {
            onError.accept(endpoint, error);
          }
        }
        rest();
      }
    } catch (InterruptedException searchIsOver) {
      Thread.currentThread().interrupt();
    }
  }

  /** Keeps the session, because each login costs the server a hash of the password. */
  private void askWhileReadOnly(Session session, String endpoint) throws InterruptedException {
    while (true) {
      try {
        session.newestRevision(range);
        return;
      } catch (Session.StandbyException error) {
        foundStandby(endpoint);
      } catch (StatusRuntimeException error) {
        if (!Session.isReadOnly(error)) {
          throw error;
        }
      }
      rest();
    }
  }

  private synchronized void foundStandby(String endpoint) {
    standby = endpoint;
    notifyAll();
  }

  private synchronized void foundInCharge(String endpoint) {
    inCharge = endpoint;
    if (followed != null) {
      followed.close();
    }
    notifyAll();
  }
}
