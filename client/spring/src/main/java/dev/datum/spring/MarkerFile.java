// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/** Stores the digest of one snapshot beside the cache file, for the next start to read. */
final class MarkerFile {
  // The path is null if the application has no cache file.
  private final Path path;

  MarkerFile(String cacheFile, String ending) {
    path = cacheFile == null || cacheFile.isEmpty() ? null : Path.of(cacheFile + ending);
  }

  boolean matches(Snapshot snapshot) {
    try {
      return path != null && Files.readString(path).equals(snapshot.digest());
    } catch (IOException missing) {
      return false;
    }
  }

  /** Writes the snapshot's digest. Null deletes the file. */
  void set(Snapshot snapshot) {
    try {
      if (path != null && snapshot != null) {
        // Only the owner can read a temporary file. The digest could confirm a guessed secret.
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
