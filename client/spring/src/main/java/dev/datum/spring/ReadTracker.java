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
 * Decides which snapshot a thread sees, and records which reader has read which property. A thread
 * sees the live snapshot, except during a trial. A reader is the creation of a bean, the binding of
 * a bean, or the start of the application. {@link RestartReport} uses these records to find the
 * readers that hold old values.
 */
final class ReadTracker {
  /**
   * A creation, binding or trial on this thread. `trial` is null for the live snapshot. With
   * `isOutermost`, a read does not count for the enclosing frames.
   */
  private record Frame(
      String reader, boolean isOutermost, Snapshot trial, Supplier<Boolean> isRunning) {}

  // A bean's creation has the bean's name as its reader. Other readers have these prefixes.
  private static final String BINDING = "(binding) ";
  private static final String START = "(start) ";
  private static final String FINISHED = "(finished) ";
  private static final int NAMES_MAX = 100_000;
  // The root of all names. A reader that exceeds NAMES_MAX counts as having read every property.
  private static final String ANY_NAME = "";
  // A reader that lists the property names is recorded as having read this made-up property.
  private static final String ALL_NAMES = "datum-all-names";
  private static final String WRAPPERS =
      "(java|dev\\.datum\\.spring|com\\.ulisesbocchio)\\..*|.*\\.MapPropertySource";

  // The snapshot that was live when each reader was created.
  final Map<String, Snapshot> createdWith = new ConcurrentHashMap<>();
  private final ThreadLocal<Deque<Frame>> frames = new ThreadLocal<>();
  private final Map<String, Set<ConfigurationPropertyName>> names = new ConcurrentHashMap<>();
  // When each property was last read outside any reader. recordFinishedReader() needs the times.
  private final Map<String, Long> readAtMs = new ConcurrentHashMap<>();
  private final Set<String> prototypes = ConcurrentHashMap.newKeySet();
  // This counter identifies the live snapshot, because revisions can repeat after a restore.
  private final AtomicLong switches = new AtomicLong();
  private volatile Snapshot live = new Snapshot();
  private volatile Thread startThread = Thread.currentThread();
  private volatile String startReader = START;

  Snapshot live() {
    return live;
  }

  void switchTo(Snapshot snapshot) {
    live = snapshot;
    switches.incrementAndGet();
    if (startThread != null) {
      startReader = START + createdWith.size();
      createdWith.put(startReader, snapshot);
    }
  }

  /** After this call, a read counts only while a bean is being created. */
  void endStart() {
    startThread = null;
  }

  /**
   * Records a reader that Spring announces only after its creation, such as a child context. The
   * reader counts as having read all that was read since `beganAtMs`, and the properties of the
   * beans that were injected into it.
   */
  void recordFinishedReader(long beganAtMs, Collection<String> injectedBeans) {
    String reader = FINISHED + switches.get();
    createdWith.putIfAbsent(reader, live);
    readAtMs.forEach(
        (property, atMs) -> {
          if (atMs >= beganAtMs) {
            addRead(reader, property);
          }
        });
    for (String bean : injectedBeans) {
      namesOf(reader).addAll(names.getOrDefault(BINDING + bean, Set.of()));
    }
  }

  /** Records the read, and returns the snapshot that the current thread sees. */
  Snapshot read(String property) {
    Deque<Frame> running = runningFrames();
    if (running == null) {
      recordOutsideBeans(property);
      return live;
    }
    // A prototype's read also counts for the singleton that is being created with the prototype.
    for (Frame frame : running) {
      if (frame.reader != null) {
        addRead(frame.reader, property);
      }
      if (frame.isOutermost) {
        break;
      }
    }
    return Objects.requireNonNullElse(running.peek().trial, live);
  }

  private void recordOutsideBeans(String property) {
    if (Thread.currentThread() != startThread) {
      recordLateRead(property);
    } else if (!isTransientRead()) {
      addRead(startReader, property);
    }
  }

  private void recordLateRead(String property) {
    if (readAtMs.size() > NAMES_MAX) {
      readAtMs.clear();
      readAtMs.put(ANY_NAME, System.currentTimeMillis());
    }
    readAtMs.put(property, System.currentTimeMillis());
  }

  /** Records that the reader lists all names, so that any added property affects the reader. */
  Snapshot readNames() {
    String caller =
        StackWalker.getInstance()
            .walk(all -> all.filter(frame -> !frame.getClassName().matches(WRAPPERS)).findFirst())
            .map(StackWalker.StackFrame::getClassName)
            .orElse("");
    // Spring lists the names only to look up single properties, and those reads are recorded.
    return caller.startsWith("org.springframework.") ? visible() : read(ALL_NAMES);
  }

  /** Records that the current reader has obtained a prototype, as a read of a made-up property. */
  void recordPrototype(String bean) {
    prototypes.add(bean);
    Deque<Frame> running = runningFrames();
    if (running != null && running.stream().anyMatch(Frame::isOutermost)) {
      read(propertyFor(bean));
    } else {
      recordOutsideBeans(propertyFor(bean));
    }
  }

  private static String propertyFor(String prototype) {
    return "datum-prototype-" + Integer.toHexString(prototype.hashCode());
  }

  boolean hasObtained(String reader, String bean) {
    return !readBy(reader, List.of(propertyFor(bean))).isEmpty();
  }

  boolean hasListed(String reader) {
    return !readBy(reader, List.of(ALL_NAMES)).isEmpty();
  }

  /** Returns the snapshot that the current thread sees, and records no read. */
  Snapshot visible() {
    Deque<Frame> running = runningFrames();
    return running == null ? live : Objects.requireNonNullElse(running.peek().trial, live);
  }

  void beginCreation(String bean, boolean isSingleton, Supplier<Boolean> isRunning) {
    createdWith.put(bean, live);
    push(new Frame(bean, isSingleton, null, isRunning));
  }

  /** Records the binding apart from the creation, because an update repeats only the binding. */
  void beginBinding(String bean, boolean isSingleton, Supplier<Boolean> isRunning) {
    push(new Frame(BINDING + bean, isSingleton, null, isRunning));
  }

  /** Runs the work with a snapshot that no other thread sees. Reads count for `bound`, if set. */
  <T> T withSnapshot(Snapshot trial, String bound, Supplier<T> work) {
    AtomicBoolean isRunning = new AtomicBoolean(true);
    push(new Frame(bound == null ? null : BINDING + bound, true, trial, isRunning::get));
    try {
      return work.get();
    } finally {
      isRunning.set(false);
    }
  }

  /** Returns the properties that the reader has read, by their own name or a parent's name. */
  List<String> readBy(String reader, Collection<String> properties) {
    Set<ConfigurationPropertyName> read = names.getOrDefault(reader, Set.of());
    return properties.stream()
        .filter(
            property -> {
              ConfigurationPropertyName name = ImportedProperties.relaxed(property);
              while (!name.isEmpty() && !read.contains(name)) {
                name = name.getParent();
              }
              return read.contains(name);
            })
        .toList();
  }

  /** True if the start has read one of the properties outside any bean, as a condition does. */
  boolean isAnyReadByStart(Collection<String> properties) {
    return createdWith.keySet().stream()
        .filter(reader -> reader.startsWith(START))
        .anyMatch(reader -> !readBy(reader, properties).isEmpty());
  }

  /** Returns the properties that were read by the prototypes that the reader has obtained. */
  List<String> readByPrototypesOf(String reader, Collection<String> properties) {
    return prototypes.stream()
        .filter(bean -> hasObtained(reader, bean))
        .flatMap(bean -> readByBean(bean, properties).stream())
        .toList();
  }

  List<String> readByBinding(String bean, Collection<String> properties) {
    return readBy(BINDING + bean, properties);
  }

  List<String> readByBean(String bean, Collection<String> properties) {
    return Stream.of(bean, BINDING + bean)
        .flatMap(reader -> readBy(reader, properties).stream())
        .toList();
  }

  /** True for reads that need no restart: of log levels, and Spring Cloud's scan for {cipher}. */
  private static boolean isTransientRead() {
    return StackWalker.getInstance()
        .walk(
            all ->
                all.anyMatch(
                    caller ->
                        caller.getClassName().startsWith(CipherValues.PACKAGE)
                            || caller.getClassName().endsWith(".LoggingApplicationListener")
                                && caller.getMethodName().equals("setLogLevels")));
  }

  private void addRead(String reader, String property) {
    Set<ConfigurationPropertyName> read = namesOf(reader);
    read.add(ImportedProperties.relaxed(read.size() < NAMES_MAX ? property : ANY_NAME));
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

  /** Drops finished frames here, because Spring has no callback for a creation that has failed. */
  private Deque<Frame> runningFrames() {
    Deque<Frame> all = frames.get();
    if (all != null && all.removeIf(frame -> !frame.isRunning.get()) && all.isEmpty()) {
      frames.remove();
      return null;
    }
    return all;
  }
}
