// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/** A file beside the cache file that names one snapshot for the next start. */
final class Mark {
  // Null without a cache file.
  private final Path path;

  Mark(String cacheFile, String ending) {
    path = cacheFile == null || cacheFile.isEmpty() ? null : Path.of(cacheFile + ending);
  }

  boolean names(Snapshot snapshot) {
    try {
      return path != null && Files.readString(path).equals(snapshot.digest());
    } catch (IOException missing) {
      return false;
    }
  }

  /** Null removes the mark. */
  void set(Snapshot snapshot) {
    try {
      if (path != null && snapshot != null) {
        // Only its owner can read a temporary file. The digest could confirm a guessed secret.
        Path part = Files.createTempFile(path.toAbsolutePath().getParent(), ".mark", null);
        Files.writeString(part, snapshot.digest());
        Files.move(part, path, StandardCopyOption.ATOMIC_MOVE);
      } else if (path != null) {
        Files.deleteIfExists(path);
      }
    } catch (IOException error) {
      Refresher.LOG.warn("cannot write " + path + ": " + error);
    }
  }
}
