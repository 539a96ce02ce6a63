// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

/**
 * Chooses between the newest snapshot and that of the cache file, before Spring's conditions read
 * either. Only a refusal counts against the newest, because a start can fail for any cause.
 */
final class Choice {
  final Snapshot preferred;
  // Null if both are alike.
  final Snapshot alternative;
  private final Mark refused;
  private final Mark failed;
  private boolean hasFailed;

  Choice(String cacheFile, Snapshot newest, Snapshot saved) {
    refused = new Mark(cacheFile, ".refused");
    failed = new Mark(cacheFile, ".failed");
    boolean differ = !saved.changesSince(newest).isEmpty();
    // A new version of the application may need what the last one has refused.
    boolean avoidsNewest = differ && wasRefused(newest) && !failed.names(saved);
    preferred = avoidsNewest ? saved : newest;
    alternative = differ ? avoidsNewest ? newest : saved : null;
  }

  boolean wasRefused(Snapshot snapshot) {
    return refused.names(snapshot);
  }

  void noteVerdict(Snapshot snapshot, boolean isRefused) {
    // No start ever gets a trial.
    if (!snapshot.isTrial() && (isRefused || wasRefused(snapshot))) {
      refused.set(isRefused ? snapshot : null);
    }
  }

  /** A failure counts also after a start that has seemed to work. */
  synchronized void noteStart(boolean works) {
    hasFailed |= !works;
    if (preferred.view != null) {
      failed.set(hasFailed ? preferred : null);
    }
  }
}
