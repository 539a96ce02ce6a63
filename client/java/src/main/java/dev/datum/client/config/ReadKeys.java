// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.google.protobuf.ByteString;
import dev.datum.client.applicationspb.ReportRequest.Limit;
import dev.datum.client.applicationspb.Trial;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/** The keys that the application has read. A rollout of other keys would learn nothing from it. */
final class ReadKeys {
  private static final int KEYS_MAX = Limit.LIST_BYTES_MAX_VALUE / Integer.BYTES;

  private final Set<String> names = ConcurrentHashMap.newKeySet();
  // The names that were read outside the bindings, and so perhaps only at the start.
  private final Set<String> loose = ConcurrentHashMap.newKeySet();
  // The names of the trial that were read only before it. The value is true if a call of View.names
  // is enough to see the change.
  private final Map<String, Boolean> untried = new ConcurrentHashMap<>();
  // The names whose value came from a binding without a callback, perhaps also only at the start.
  private final Set<String> got = ConcurrentHashMap.newKeySet();
  private final Set<String> gotOnlyBefore = ConcurrentHashMap.newKeySet();
  private volatile boolean hasAll;
  private volatile boolean hasListedLoosely;
  private volatile Thread binder;

  /** The reader of a binding runs again for each view. The Config runs one at a time. */
  <T> Binding.Reader<T> bound(Binding.Reader<T> reader) {
    return view -> {
      binder = Thread.currentThread();
      try {
        return reader.read(view);
      } finally {
        binder = null;
      }
    };
  }

  void note(String name, boolean isTrial) {
    if (isTrial) {
      untried.remove(name);
    }
    if (!hasAll && names.add(name) && names.size() > KEYS_MAX) {
      hasAll = true;
    }
    if (binder != Thread.currentThread() && loose.size() < KEYS_MAX) {
      loose.add(name);
    }
  }

  void noteGet(String name, boolean isTrial) {
    if (!got.contains(name)) {
      got.add(name);
    }
    if (isTrial) {
      gotOnlyBefore.remove(name);
    }
  }

  void noteUntried(String what) {
    untried.put(what, false);
  }

  void noteAll(boolean isTrial) {
    hasAll = true;
    if (binder != Thread.currentThread()) {
      hasListedLoosely = true;
      untried.values().removeIf(isListed -> isTrial && isListed);
    }
  }

  void beginTrial(Map<ByteString, Trial.Change> changes) {
    untried.clear();
    gotOnlyBefore.clear();
    changes.forEach(
        (name, change) -> {
          if (got.contains(name.toStringUtf8())) {
            gotOnlyBefore.add(name.toStringUtf8());
          }
          if (loose.contains(name.toStringUtf8())) {
            untried.put(name.toStringUtf8(), change.getDeleted());
          } else if (change.getModRevision() == 0 && hasListedLoosely) {
            untried.put(name.toStringUtf8(), true);
          } else if (loose.size() >= KEYS_MAX) {
            // `loose` is full, so this name may have been read without being noted.
            untried.put(name.toStringUtf8(), change.getDeleted());
          }
        });
  }

  String anyUntried() {
    return Stream.concat(untried.keySet().stream(), gotOnlyBefore.stream()).findAny().orElse("");
  }

  List<Integer> checksums(String prefix) {
    if (!hasAll && names.isEmpty()) {
      // An empty list would mean all keys.
      return List.of(0);
    }
    return hasAll ? List.of() : names.stream().map(name -> checksumOf(prefix + name)).toList();
  }

  private static int checksumOf(String key) {
    CRC32C checksum = new CRC32C();
    checksum.update(key.getBytes(StandardCharsets.UTF_8));
    return (int) checksum.getValue();
  }
}
