// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import dev.datum.client.applicationspb.Trial;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Keeps an application's view of a prefix current, whatever happens to the members of the cluster.
 * Any thread may use it.
 */
public final class Config implements AutoCloseable {
  private static final long SAVE_PAUSE_MS = 1_000;
  private static final long FAILED_SAVE_PAUSE_MS = 60_000;

  final Reporter reporter;
  private final Options options;
  private final Cache cache;
  private final BlockingQueue<Follower.News> news = new LinkedBlockingQueue<>(1);
  private final Thread follower;
  private final Thread saver;
  private final Thread stopper = new Thread(this::onShutdown, "datum-config-stop");
  private volatile View view;
  // The view without the values of a trial.
  private volatile View stored;
  // Held while callbacks run. It guards the changes of `view`, and the fields below.
  private final Object lock = new Object();
  private final List<Binding<?>> bindings = new CopyOnWriteArrayList<>();
  private final Trials trials;
  // The view that belongs in the cache file, if it is not there yet.
  private View unsaved;
  // The keys of an ended trial for which onChange has thrown. It gets them again.
  private List<String> unreturned = List.of();
  private boolean isFromServer;
  private boolean isOpen;
  // The keys that the start has taken from a trial, until the stored keys have those values.
  private List<String> triedAtStart = List.of();
  private View atStart;
  // Handles the newest trial message that came while a written trial waited for its revision.
  private Runnable nextTrial;
  private volatile boolean closed;

  private Config(Options options) {
    this.options = options;
    reporter = new Reporter(options);
    trials = new Trials(options, reporter, lock, this::onUnhealthy);
    cache = new Cache(options);
    follower = new Thread(new Follower(this, options, news), "datum-config");
    saver = new Thread(this::keepSaving, "datum-config-file");
    follower.setDaemon(true);
    saver.setDaemon(true);
  }

  /**
   * Returns when it has loaded the prefix. If no member answers, it begins with the stale view of
   * a standby or of the cache file.
   *
   * @throws IOException for a wrong password or a missing right as soon as each endpoint was asked,
   *     and else if there is no view within {@link Options#openTimeout}
   */
  public static Config open(Options options) throws IOException, InterruptedException {
    Config config = new Config(options);
    config.follower.start();
    try {
      config.awaitView();
      config.awaitTrial();
    } catch (IOException | InterruptedException error) {
      config.close();
      throw error;
    }
    if (options.cacheFile != null || options.secrets.identityFile != null) {
      config.saver.start();
    }
    changeHooks(runtime -> runtime.addShutdownHook(config.stopper));
    return config;
  }

  /** Returns the newest view. All its values belong to one revision. */
  public View view() {
    return view;
  }

  /**
   * Calls the reader with the present view and with each later one. If it fails, the binding keeps
   * its value, and {@link Options#onError} is told. If it fails for the present view, the binding
   * begins with the view of the cache file.
   *
   * @param onChange gets the first good value, and each one that does not equal the last or has
   *     another order. It can refuse a value by throwing, and then gets the next good one even if
   *     that equals the last
   */
  public <T> Binding<T> bind(Binding.Reader<T> reader, Consumer<T> onChange) {
    synchronized (lock) {
      Binding<T> binding = begin(reporter.readKeys.bound(reader), onChange);
      bindings.add(binding);
      if (binding.refusal().isPresent()) {
        unsaved = null;
      }
      judge();
      reporter.noteBinding();
      return binding;
    }
  }

  /** Binds one key, which {@link View#decode} reads. */
  public <T> Binding<T> bind(String name, Class<T> type) {
    Binding<T> binding = bind(current -> current.decode(name, type), value -> {});
    binding.tellGets(isTrial -> reporter.readKeys.noteGet(name, isTrial));
    return binding;
  }

  /**
   * Returns the value with which a binding would begin. It also works after {@link #close}.
   *
   * @throws IllegalStateException as {@link Binding#get} does
   */
  public <T> T readOnce(Binding.Reader<T> reader) {
    synchronized (lock) {
      return begin(reader, value -> {}).get();
    }
  }

  /**
   * Reports the accepted settings that the application will use only after a restart. Each call
   * replaces the names of the last one. Call it from a binding's callback, so that the report of
   * that revision has them.
   */
  public void needsRestart(Collection<String> settings) {
    reporter.needsRestart(String.join(", ", settings));
  }

  /**
   * Counts a request that the application has served. A rollout fails if a larger share of the
   * requests fails during its trial than before.
   */
  public void countRequest(boolean failed) {
    reporter.requests.count(failed);
  }

  /** Ends the connection, and saves the cache file. No callback runs afterwards. */
  @Override
  public void close() {
    // If a callback has called System.exit, a shutdown hook must not wait for it: that would hang.
    if (Thread.getAllStackTraces().values().stream().anyMatch(Config::exitsInCallback)) {
      return;
    }
    sayStop();
    changeHooks(runtime -> runtime.removeShutdownHook(stopper));
    synchronized (lock) {
      closed = true;
      trials.drop();
      lock.notifyAll();
    }
    follower.interrupt();
    try {
      // In a callback, the saver would wait for the lock.
      if (!Thread.holdsLock(lock)) {
        saver.join();
      }
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
    }
  }

  boolean closed() {
    return closed;
  }

  View stored() {
    return stored;
  }

  /** The revision of the view, or before the first view that of the cache file, or 0. */
  long knownRevision() {
    try {
      View known = view == null ? cache.newest() : view;
      return known == null ? 0 : known.revision();
    } catch (IOException nothingToKeep) {
      return 0;
    }
  }

  void report(Throwable error) {
    synchronized (lock) {
      try {
        if (!closed) {
          options.onError.accept(options.secrets.mask(error));
        }
      } catch (Throwable failure) {
        System.getLogger("dev.datum").log(Level.ERROR, "onError has failed", failure);
      }
    }
  }

  void publish(View next, List<String> names) {
    synchronized (lock) {
      if (closed) {
        return;
      }
      stored = next;
      isFromServer = true;
      trials.noteStored(next, names);
      show(names);
      if (nextTrial != null) {
        Runnable take = nextTrial;
        nextTrial = null;
        take.run();
      }
    }
  }

  void publishLoad(View loaded) {
    synchronized (lock) {
      trials.expectLoad(loaded.revision());
      publish(loaded, loaded.changesSince(stored));
    }
  }

  /** Ignores a message whose session has ended, because the next one brings the current trial. */
  void takeTrial(Session session, Trial sent) {
    trials.checkBefore(sent.getRollout());
    synchronized (lock) {
      if (closed || session.isClosed() || stored == null) {
        return;
      }
      nextTrial = trials.isWritten() ? () -> takeTrial(session, sent) : null;
      if (nextTrial == null && trials.take(session, sent, stored)) {
        show(List.of());
      }
    }
  }

  private void show(List<String> written) {
    final View before = view;
    View next = trials.over(stored);
    view = next;
    reporter.noteView(next);
    if (!triedAtStart.isEmpty() && next.rollout() == 0) {
      triedAtStart = next.changesSince(atStart).stream().filter(triedAtStart::contains).toList();
      reporter.noteKept(String.join(", ", triedAtStart));
    }
    List<String> tried = unreturned;
    if (before != null && before.rollout() != next.rollout()) {
      tried = union(tried, next.changesSince(before));
    }
    List<String> names = tried.isEmpty() ? written : union(tried, written);
    unreturned = List.of();
    bindings.forEach(binding -> update(binding, next));
    try {
      if (isOpen && before != null && (!names.isEmpty() || before.stale() != next.stale())) {
        options.onChange.accept(next, names);
      }
    } catch (Throwable failure) {
      report(failure);
      unreturned = tried;
      if (next.rollout() != 0) {
        failTrial(Causes.messageOf(failure));
      }
    }
    judge();
    if (view.rollout() == 0
        && (!unreturned.isEmpty() || bindings.stream().anyMatch(Binding::mustReturn))) {
      trials.returnLater(this::repeatReturn);
    }
    // Clear an interrupt that a callback has left. It would end the session, and so the reports.
    if (!closed) {
      Thread.interrupted();
    }
  }

  private void update(Binding<?> binding, View next) {
    if (next.rollout() != 0 && binding.cannotTry()) {
      reporter.readKeys.noteUntried("a binding without a good value");
      binding.update(stored.shown(stored.values, 0, reporter.readKeys), this::report);
    } else {
      binding.update(next, this::report);
    }
  }

  private static List<String> union(Collection<String> some, Collection<String> others) {
    return Stream.concat(some.stream(), others.stream()).distinct().sorted().toList();
  }

  private void repeatReturn() {
    if (!closed && view.rollout() == 0) {
      show(List.of());
    }
  }

  private void onUnhealthy(Throwable failure) {
    String why = "unhealthy: " + Causes.messageOf(failure);
    report(new IOException("rollout " + view.rollout() + " makes the application " + why, failure));
    failTrial(why);
  }

  private void failTrial(String why) {
    reporter.noteFailure(options.secrets.mask(why));
    trials.drop();
    if (!closed) {
      show(List.of());
    }
  }

  private static boolean exitsInCallback(StackTraceElement[] stack) {
    return callersOfExit(stack).anyMatch(at -> at.getClassName().equals(Config.class.getName()));
  }

  private static Stream<StackTraceElement> callersOfExit(StackTraceElement[] stack) {
    return Stream.of(stack).dropWhile(at -> !at.toString().contains("java.lang.Runtime.exit("));
  }

  /** An application that calls System.exit may have given up because of a trial. */
  private void sayStop() {
    var stacks = Thread.getAllStackTraces().values();
    if (stacks.stream().flatMap(Config::callersOfExit).findAny().isEmpty()) {
      reporter.sayStop();
    }
  }

  /** Without close, only a signal is an orderly stop. The main thread may have failed. */
  private void onShutdown() {
    reporter.noteShutdown();
    var frames = Thread.getAllStackTraces().values().stream().flatMap(Stream::of);
    if (frames.anyMatch(at -> at.getClassName().startsWith("java.lang.Terminator"))) {
      sayStop();
    }
  }

  private static void changeHooks(Consumer<Runtime> change) {
    try {
      change.accept(Runtime.getRuntime());
    } catch (IllegalStateException | SecurityException stopsOrForbids) {
      return;
    }
  }

  private <T> Binding<T> begin(Binding.Reader<T> reader, Consumer<T> onChange) {
    Binding<T> binding = new Binding<>(reader, onChange);
    try {
      if (!binding.update(view, this::report) && view.rollout() == 0) {
        cache.fallBack(
            saved -> {
              reporter.noteView(saved);
              return binding.beginWith(saved);
            });
      }
    } catch (IOException error) {
      report(error);
    }
    return binding;
  }

  private void judge() {
    if (options.awaitsBinding && bindings.isEmpty()) {
      return;
    }
    List<String> refusals =
        bindings.stream()
            .filter(one -> view.rollout() == 0 || !one.cannotTry())
            .flatMap(one -> one.refusal().stream())
            .map(Causes::messageOf)
            .toList();
    if (view.rollout() != 0 && !refusals.isEmpty()) {
      failTrial(String.join("\n", refusals));
      return;
    }
    if (view.rollout() != 0) {
      trials.noteAccepted();
    } else if (refusals.isEmpty() && isFromServer) {
      unsaved = view;
    }
    reporter.judge(view, options.secrets.mask(String.join("\n", refusals)));
  }

  private void awaitView() throws IOException, InterruptedException {
    long end = System.nanoTime() + options.openTimeout.toNanos();
    String cause = "no member has answered";
    while (view == null) {
      Follower.News next = news.poll(end - System.nanoTime(), TimeUnit.NANOSECONDS);
      cause = next == null ? cause : next.text();
      boolean isRefused = next != null && next.isRefusal();
      if (!isRefused) {
        useCacheFile();
      }
      if (view == null && (isRefused || next == null)) {
        String prefixes = String.join("\" and \"", options.followed);
        throw new IOException("cannot load \"" + prefixes + "\": " + cause);
      }
    }
  }

  /** Lets the application start with a trial, if a canary has needed a restart for it. */
  private void awaitTrial() throws InterruptedException {
    if (!view.stale() && !options.hasStarted) {
      reporter.answered.await(options.timeout.toMillis(), TimeUnit.MILLISECONDS);
    }
    synchronized (lock) {
      isOpen = true;
      if (view.rollout() == 0) {
        reporter.endStart();
      } else if (!options.hasStarted) {
        // No binding will judge the stored keys until the trial ends.
        unsaved = null;
        // A framework knows better what its start has kept.
        triedAtStart = options.awaitsBinding ? List.of() : view.changesSince(stored);
        atStart = triedAtStart.isEmpty() ? null : view;
      }
    }
  }

  private void useCacheFile() {
    synchronized (lock) {
      try {
        if (view == null) {
          stored = cache.newest();
          view = stored == null ? null : trials.over(stored);
          reporter.noteView(view);
        }
      } catch (IOException error) {
        report(error);
      }
    }
  }

  /** Pauses first, so that the application's bindings can refuse the first view. */
  private void keepSaving() {
    long pauseMs = SAVE_PAUSE_MS;
    for (boolean isLast = false; !isLast; ) {
      View next;
      synchronized (lock) {
        try {
          lock.wait(closed ? 1 : pauseMs);
        } catch (InterruptedException error) {
          return;
        }
        isLast = closed;
        // The identity file may have changed.
        if (!closed && options.secrets.opensMore(view)) {
          show(List.of());
        }
        next = options.cacheFile == null ? null : unsaved;
      }
      pauseMs = next == null || save(next) ? SAVE_PAUSE_MS : FAILED_SAVE_PAUSE_MS;
    }
  }

  private boolean save(View next) {
    try {
      cache.save(next);
    } catch (IOException error) {
      report(error);
      return false;
    }
    synchronized (lock) {
      unsaved = unsaved == next ? null : unsaved;
    }
    return true;
  }
}
