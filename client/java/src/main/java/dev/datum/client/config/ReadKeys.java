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
  private volatile boolean hasAll;

  void note(String name) {
    if (!hasAll && !names.contains(name) && names.add(name) && names.size() > KEYS_MAX) {
      noteAll();
    }
  }

  void noteAll() {
    hasAll = true;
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
