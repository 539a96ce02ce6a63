// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Remembers the refused properties beside the cache file. A start cannot try all that a running
 * application can, so without this file it would begin with them.
 */
final class RefusalFile {
  // Null without a cache file.
  private final Path path;

  RefusalFile(String cacheFile) {
    path = cacheFile == null || cacheFile.isEmpty() ? null : Path.of(cacheFile + ".refused");
  }

  boolean names(Snapshot snapshot) {
    try {
      return path != null && Files.readString(path).equals(snapshot.digest());
    } catch (IOException nothingWasRefused) {
      return false;
    }
  }

  void note(Snapshot snapshot, boolean isRefused) {
    try {
      if (path != null && isRefused) {
        Files.writeString(path, snapshot.digest());
      } else if (names(snapshot)) {
        Files.delete(path);
      }
    } catch (IOException error) {
      Refresher.LOG.warn("cannot write " + path + ": " + error);
    }
  }
}
