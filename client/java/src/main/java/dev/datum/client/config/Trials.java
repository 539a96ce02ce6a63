// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.google.protobuf.ByteString;
import dev.datum.client.applicationspb.Trial;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Lays the values of a rollout over the stored keys, and checks the health meanwhile. All methods
 * but checkBefore need the lock of the Config.
 */
final class Trials {
  private static final long HEALTH_PAUSE_MS = 1_000;
  private static final long FIRST_RETURN_PAUSE_MS = 1_000;
  private static final long LONGEST_RETURN_PAUSE_MS = 300_000;

  private final Options options;
  private final Reporter reporter;
  private final Object lock;
  private final Consumer<Throwable> onUnhealthy;
  // By name.
  private final Map<ByteString, Trial.Change> changes = new HashMap<>();
  // Null without a trial.
  private Trial trial;
  // The session that has reported the write of the trial.
  private Session writtenIn;
  // Null until the application has accepted the trial.
  private volatile Thread checker;
  // Null unless a return to the stored keys will be repeated.
  private Thread returner;
  private long returnPauseMs = FIRST_RETURN_PAUSE_MS;
  // The last rollout before whose trial the health was checked.
  private final AtomicLong checkedFor = new AtomicLong();
  // The checks that have failed since a trial. They are no old trouble, or a retry would pass.
  private final Set<String> harmed = ConcurrentHashMap.newKeySet();

  Trials(Options options, Reporter reporter, Object lock, Consumer<Throwable> onUnhealthy) {
    this.options = options;
    this.reporter = reporter;
    this.lock = lock;
    this.onUnhealthy = onUnhealthy;
  }

  /** True from the message that the trial was written until that revision arrives. */
  boolean isWritten() {
    return trial != null && trial.getWrittenAs() != 0;
  }

  /**
   * Lets a load end a trial whose write an earlier session has told. A restored cluster may never
   * reach that revision.
   */
  void expectLoad(long revision) {
    if (isWritten() && writtenIn.isClosed()) {
      trial = trial.toBuilder().setWrittenAs(revision).build();
    }
  }

  /** Runs the health check once before a trial, so that an old trouble fails no rollout. */
  void checkBefore(long rollout) {
    boolean isNew = rollout != 0 && checkedFor.getAndSet(rollout) != rollout;
    if (isNew && options.health != null && !reporter.isStarting()) {
      Set<String> failing = new TreeSet<>(options.health.failures().keySet());
      harmed.retainAll(failing);
      failing.removeAll(harmed);
      reporter.noteFailing(failing);
    }
  }

  /** Returns true if the application needs another view. */
  boolean take(Session session, Trial sent, View stored) {
    final boolean hadOne = trial != null;
    if (hadOne && trial.getRollout() == sent.getRollout()) {
      return false;
    }
    boolean hasFailed = reporter.noteRollout(sent);
    if (hadOne && sent.getWrittenAs() > stored.revision()) {
      trial = trial.toBuilder().setWrittenAs(sent.getWrittenAs()).build();
      writtenIn = session;
      return false;
    }
    drop();
    if (sent.getRollout() == 0 || hasFailed) {
      return hadOne;
    }
    trial = sent;
    returner = null;
    returnPauseMs = FIRST_RETURN_PAUSE_MS;
    int prefix = ByteString.copyFromUtf8(options.prefix).size();
    sent.getChangesList().forEach(one -> changes.put(one.getKey().substring(prefix), one));
    reporter.readKeys.beginTrial(changes);
    return true;
  }

  /** A stale view ends the trial, because nobody could tell the application of an abort. */
  void noteStored(View stored, List<String> names) {
    if (trial == null) {
      return;
    }
    boolean isTouched = names.stream().map(ByteString::copyFromUtf8).anyMatch(changes::containsKey);
    if (stored.stale()
        || trial.getWrittenAs() != 0 && stored.revision() >= trial.getWrittenAs()
        || isTouched && stored.revision() > trial.getBasedOn()) {
      drop();
    }
  }

  View over(View stored) {
    if (trial == null || stored.stale()) {
      return stored.shown(stored.values, 0, reporter.readKeys);
    }
    Map<ByteString, ByteString> values = new HashMap<>(stored.values);
    changes.forEach(
        (name, one) -> values.compute(name, (k, v) -> one.getDeleted() ? null : one.getValue()));
    return stored.shown(values, trial.getRollout(), reporter.readKeys);
  }

  void drop() {
    if (checker != null) {
      reporter.noteTried(0);
    }
    trial = null;
    checker = null;
    changes.clear();
  }

  void noteAccepted() {
    if (trial != null && checker == null) {
      reporter.noteTried(1);
      checker = new Thread(this::keepChecking, "datum-config-health");
      checker.setDaemon(true);
      checker.start();
    }
  }

  /** A callback that has failed at the end of a trial may have left its values in use. */
  void returnLater(Runnable repeat) {
    if (returner != null) {
      return;
    }
    long pauseMs = returnPauseMs;
    returnPauseMs = Math.min(2 * pauseMs, LONGEST_RETURN_PAUSE_MS);
    returner = new Thread(() -> returnAfter(pauseMs, repeat), "datum-config-return");
    returner.setDaemon(true);
    returner.start();
  }

  private void returnAfter(long pauseMs, Runnable repeat) {
    try {
      Thread.sleep(pauseMs);
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
    }
    synchronized (lock) {
      if (returner == Thread.currentThread()) {
        returner = null;
        repeat.run();
      }
    }
  }

  private void keepChecking() {
    Causes told = new Causes();
    for (long began = System.nanoTime(); checker == Thread.currentThread(); ) {
      try {
        Thread.sleep(HEALTH_PAUSE_MS);
        final long tried = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - began);
        boolean checks = options.health != null && checker == Thread.currentThread();
        Map<String, Throwable> failures = checks ? options.health.failures() : Map.of();
        Map<String, Throwable> fresh = new TreeMap<>(failures);
        fresh.keySet().removeAll(reporter.failing());
        // Only a framework knows when its start is over. Other programs show it by a good check.
        boolean isStarting =
            fresh.isEmpty()
                ? checks && options.health.isStarting()
                : reporter.isStarting() && !options.awaitsBinding;
        if (isStarting) {
          for (Throwable failure : fresh.values()) {
            String text = "the start is not healthy yet: " + Causes.messageOf(failure);
            if (told.isNew("", text)) {
              unlessDropped(() -> options.onError.accept(new IOException(text, failure)));
            }
          }
          began = System.nanoTime();
          continue;
        }
        if (!fresh.isEmpty()) {
          harmed.addAll(fresh.keySet());
          throw fresh.values().iterator().next();
        }
        unlessDropped(() -> reporter.noteFailing(failures.keySet()));
        unlessDropped(() -> reporter.noteTried(tried));
      } catch (Throwable failure) {
        unlessDropped(() -> onUnhealthy.accept(failure));
      }
    }
  }

  private void unlessDropped(Runnable note) {
    synchronized (lock) {
      if (checker == Thread.currentThread()) {
        note.run();
      }
    }
  }
}
