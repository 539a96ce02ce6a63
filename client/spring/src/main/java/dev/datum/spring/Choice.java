// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

/**
 * Chooses between the newest snapshot and that of the cache file, before Spring's conditions read
 * either. A start cannot try all that a running application can, so two marks remember the outcome.
 */
final class Choice {
  final Snapshot preferred;
  // Null if both are alike.
  final Snapshot alternative;
  private final Snapshot newest;
  private final Mark refused;
  private final Mark failed;
  private volatile boolean hasStarted;

  Choice(String cacheFile, Snapshot newest, Snapshot saved) {
    this.newest = newest;
    refused = new Mark(cacheFile, ".refused");
    failed = new Mark(cacheFile, ".failed");
    boolean differ = !saved.changesSince(newest).isEmpty();
    // A new version of the application may need what the last one has refused.
    boolean avoidsNewest =
        differ && (failed.names(newest) || wasRefused(newest) && !failed.names(saved));
    preferred = avoidsNewest ? saved : newest;
    alternative = differ ? avoidsNewest ? newest : saved : null;
  }

  boolean wasRefused(Snapshot snapshot) {
    return refused.names(snapshot);
  }

  void noteVerdict(Snapshot snapshot, boolean isRefused) {
    if (isRefused || wasRefused(snapshot)) {
      refused.set(isRefused ? snapshot : null);
    }
  }

  void noteStart(boolean hasWorked) {
    hasStarted = hasWorked;
    failed.set(hasWorked || alternative == null ? null : preferred);
  }

  /** True if the cache file must stay, because a start with this snapshot may still fail. */
  boolean isInDoubt(Snapshot snapshot, boolean needsRestart) {
    boolean isUntried = preferred == newest ? !hasStarted : needsRestart;
    return alternative != null && isUntried && snapshot.changesSince(newest).isEmpty();
  }
}
