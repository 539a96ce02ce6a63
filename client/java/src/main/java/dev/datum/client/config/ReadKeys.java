// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import dev.datum.client.applicationspb.ReportRequest.Limit;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.zip.CRC32C;

/** What the application has looked for. A rollout of other keys would learn nothing from it. */
final class ReadKeys {
  private static final int KEYS_MAX = Limit.LIST_BYTES_MAX_VALUE / Integer.BYTES;

  private final Set<String> names = ConcurrentHashMap.newKeySet();
  // The names of a trial that were read only before it, perhaps only at the start.
  private final Set<String> untried = ConcurrentHashMap.newKeySet();
  private volatile boolean hasAll;

  void note(String name, boolean isTrial) {
    if (isTrial) {
      untried.remove(name);
    }
    if (names.size() <= KEYS_MAX && names.add(name) && names.size() > KEYS_MAX) {
      hasAll = true;
    }
  }

  void noteAll(boolean isTrial) {
    hasAll = true;
    if (isTrial) {
      untried.clear();
    }
  }

  void beginTrial(List<String> changed) {
    untried.clear();
    changed.stream().filter(names::contains).forEach(untried::add);
  }

  String anyUntried() {
    return untried.stream().findAny().orElse("");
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
