// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import org.springframework.util.StringUtils;

/**
 * Chooses the snapshot for a start: the cluster's newest, or the one in the cache file. The cached
 * snapshot wins only if the last run has refused the newest. A failed start alone does not bring
 * old values back, because a start can fail for any cause.
 */
final class StartupChoice {
  /** Has one snapshot's digest, for the next start. The path is null without a cache file. */
  private record MarkerFile(Path path) {
    MarkerFile(String cacheFile, String ending) {
      this(StringUtils.hasLength(cacheFile) ? Path.of(cacheFile + ending) : null);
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

  final Snapshot preferred;
  // The snapshot that was not chosen, or null if both have the same properties.
  final Snapshot alternative;
  private final MarkerFile refused;
  private final MarkerFile failed;
  private boolean hasFailed;

  StartupChoice(String cacheFile, Snapshot newest, Snapshot saved) {
    refused = new MarkerFile(cacheFile, ".refused");
    failed = new MarkerFile(cacheFile, ".failed");
    boolean differ = !saved.changesSince(newest).isEmpty();
    // If the cached values have failed a start, a new version may need the refused values.
    boolean avoidsNewest = differ && wasRefused(newest) && !failed.matches(saved);
    preferred = avoidsNewest ? saved : newest;
    alternative = differ ? avoidsNewest ? newest : saved : null;
  }

  /** False if the application has started without the cluster and without a cache file. */
  boolean isFromDatum() {
    return preferred.view != null;
  }

  boolean wasRefused(Snapshot snapshot) {
    return refused.matches(snapshot);
  }

  void recordVerdict(Snapshot snapshot, boolean isRefused) {
    // The next start gets the stored keys, so the refusal of a rollout needs no marker.
    if (!snapshot.isRollout() && (isRefused || wasRefused(snapshot))) {
      refused.set(isRefused ? snapshot : null);
    }
  }

  /** Marks the chosen snapshot as failed, or clears the marker unless this run has failed. */
  synchronized void recordStart(boolean works) {
    hasFailed |= !works;
    if (isFromDatum() && !preferred.isRollout()) {
      failed.set(hasFailed ? preferred : null);
    }
  }
}
