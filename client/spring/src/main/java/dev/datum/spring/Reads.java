// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;

/**
 * Decides which snapshot a thread sees, and notes who has read which property. A reader is a bean
 * that was being created, or the start of the application.
 */
final class Reads {
  /** `trial` is null for the live snapshot. `isRunning` tells whether the work still goes on. */
  private record Frame(String reader, boolean lasts, Snapshot trial, Supplier<Boolean> isRunning) {}

  private static final String BINDING = "(binding) ";
  private static final String START = "(start) ";
  private static final String LATE = "(late) ";
  private static final int NAMES_MAX = 100_000;
  // The parent of all names. It stands for those that are beyond the limit.
  private static final String ANY_NAME = "";
  // Whoever lists the properties counts as a reader of this one.
  private static final String ALL_NAMES = "datum-all-names";
  private static final String PASS_ON =
      "(java|dev\\.datum\\.spring|com\\.ulisesbocchio)\\..*|.*\\.MapPropertySource";

  private final ThreadLocal<Deque<Frame>> frames = new ThreadLocal<>();
  private final Map<String, Set<ConfigurationPropertyName>> names = new ConcurrentHashMap<>();
  // The snapshot with which each reader was created.
  private final Map<String, Snapshot> births = new ConcurrentHashMap<>();
  // The last read of each property that no reader has made.
  private final Map<String, Long> readAtMs = new ConcurrentHashMap<>();
  private final Set<String> prototypes = ConcurrentHashMap.newKeySet();
  // Revisions can come again after a restore, so they name no snapshot.
  private final AtomicLong switches = new AtomicLong();
  private volatile Snapshot live = new Snapshot();
  private volatile Thread starter = Thread.currentThread();
  private volatile String start = START;

  Snapshot live() {
    return live;
  }

  void switchTo(Snapshot snapshot) {
    live = snapshot;
    switches.incrementAndGet();
    if (starter != null) {
      start = START + births.size();
      births.put(start, snapshot);
    }
  }

  /** Later reads count only while a bean is being created. */
  void endStart() {
    starter = null;
  }

  /**
   * For a reader that tells of itself only when it is done, such as a child context. Whatever was
   * read meanwhile counts as its read, and so do the properties of the beans that it was given.
   */
  void noteLateReader(long beganAtMs, Collection<String> givenBeans) {
    String reader = LATE + switches.get();
    births.putIfAbsent(reader, live);
    readAtMs.forEach(
        (property, atMs) -> {
          if (atMs >= beganAtMs) {
            note(reader, property);
          }
        });
    for (String bean : givenBeans) {
      namesOf(reader).addAll(names.getOrDefault(BINDING + bean, Set.of()));
    }
  }

  /** Notes the read, and returns the snapshot that has this thread's value. */
  Snapshot read(String property) {
    Deque<Frame> running = runningFrames();
    if (running == null) {
      noteOutsideBeans(property);
      return live;
    }
    // What a prototype reads stays in the singleton that has asked for it.
    for (Frame frame : running) {
      if (frame.reader != null) {
        note(frame.reader, property);
      }
      if (frame.lasts) {
        break;
      }
    }
    return Objects.requireNonNullElse(running.peek().trial, live);
  }

  private void noteOutsideBeans(String property) {
    if (Thread.currentThread() != starter) {
      noteLateRead(property);
    } else if (!keepsNothing()) {
      note(start, property);
    }
  }

  private void noteLateRead(String property) {
    if (readAtMs.size() > NAMES_MAX) {
      readAtMs.clear();
      readAtMs.put(ANY_NAME, System.currentTimeMillis());
    }
    readAtMs.put(property, System.currentTimeMillis());
  }

  /** Spring lists the properties only to look at those that exist. */
  Snapshot list() {
    String caller =
        StackWalker.getInstance()
            .walk(all -> all.filter(frame -> !frame.getClassName().matches(PASS_ON)).findFirst())
            .map(StackWalker.StackFrame::getClassName)
            .orElse("");
    return caller.startsWith("org.springframework.") ? seen() : read(ALL_NAMES);
  }

  /** Whoever asks for a prototype may keep it, like a property. */
  void notePrototype(String bean) {
    prototypes.add(bean);
    Deque<Frame> running = runningFrames();
    if (running != null && running.stream().anyMatch(Frame::lasts)) {
      read(propertyFor(bean));
    } else {
      noteOutsideBeans(propertyFor(bean));
    }
  }

  private static String propertyFor(String prototype) {
    return "datum-prototype-" + Integer.toHexString(prototype.hashCode());
  }

  boolean hasGot(String reader, String bean) {
    return !concerning(reader, List.of(propertyFor(bean))).isEmpty();
  }

  boolean hasListed(String reader) {
    return !concerning(reader, List.of(ALL_NAMES)).isEmpty();
  }

  /** This thread's snapshot. */
  Snapshot seen() {
    Deque<Frame> running = runningFrames();
    return running == null ? live : Objects.requireNonNullElse(running.peek().trial, live);
  }

  void beginCreation(String bean, boolean isSingleton, Supplier<Boolean> isRunning) {
    births.put(bean, live);
    push(new Frame(bean, isSingleton, null, isRunning));
  }

  /** An update repeats what a bean reads from now on, but not its constructor and injections. */
  void beginBinding(String bean, boolean isSingleton, Supplier<Boolean> isRunning) {
    push(new Frame(BINDING + bean, isSingleton, null, isRunning));
  }

  /** Does the work with a snapshot that no other thread sees. `bound` is a bean or null. */
  <T> T tryOut(Snapshot trial, String bound, Supplier<T> work) {
    AtomicBoolean isRunning = new AtomicBoolean(true);
    push(new Frame(bound == null ? null : BINDING + bound, true, trial, isRunning::get));
    try {
      return work.get();
    } finally {
      isRunning.set(false);
    }
  }

  Map<String, Snapshot> births() {
    return births;
  }

  /** Those of the properties that concern the reader. Spring asks for a map or list by its name. */
  List<String> concerning(String reader, Collection<String> properties) {
    Set<ConfigurationPropertyName> read = names.getOrDefault(reader, Set.of());
    return properties.stream()
        .filter(
            property -> {
              ConfigurationPropertyName name = Layer.relaxed(property);
              while (!name.isEmpty() && !read.contains(name)) {
                name = name.getParent();
              }
              return read.contains(name);
            })
        .toList();
  }

  /** Conditions are among what the start reads outside of any bean. */
  boolean concernsTheStart(Collection<String> properties) {
    return births.keySet().stream()
        .filter(reader -> reader.startsWith(START))
        .anyMatch(reader -> !concerning(reader, properties).isEmpty());
  }

  /** Those that concern the prototypes which the reader has got. */
  List<String> concerningPrototypes(String reader, Collection<String> properties) {
    return prototypes.stream()
        .filter(bean -> hasGot(reader, bean))
        .flatMap(bean -> concerningAtAll(bean, properties).stream())
        .toList();
  }

  List<String> concerningBinding(String bean, Collection<String> properties) {
    return concerning(BINDING + bean, properties);
  }

  List<String> concerningAtAll(String bean, Collection<String> properties) {
    return Stream.of(bean, BINDING + bean)
        .flatMap(reader -> concerning(reader, properties).stream())
        .toList();
  }

  /** A change sets the log levels again, and Spring Cloud only looks for {cipher} everywhere. */
  private static boolean keepsNothing() {
    return StackWalker.getInstance()
        .walk(
            all ->
                all.anyMatch(
                    caller ->
                        caller.getClassName().startsWith(Ciphers.PACKAGE)
                            || caller.getClassName().endsWith(".LoggingApplicationListener")
                                && caller.getMethodName().equals("setLogLevels")));
  }

  private void note(String reader, String property) {
    Set<ConfigurationPropertyName> read = namesOf(reader);
    read.add(Layer.relaxed(read.size() < NAMES_MAX ? property : ANY_NAME));
  }

  private Set<ConfigurationPropertyName> namesOf(String reader) {
    return names.computeIfAbsent(reader, r -> ConcurrentHashMap.newKeySet());
  }

  private void push(Frame frame) {
    if (runningFrames() == null) {
      frames.set(new ArrayDeque<>());
    }
    frames.get().push(frame);
  }

  /** Spring tells nobody that a creation has failed, so frames end by themselves. */
  private Deque<Frame> runningFrames() {
    Deque<Frame> all = frames.get();
    if (all != null && all.removeIf(frame -> !frame.isRunning.get()) && all.isEmpty()) {
      frames.remove();
      return null;
    }
    return all;
  }
}
