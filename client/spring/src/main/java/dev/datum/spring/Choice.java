// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.ArrayList;
import java.util.List;

/**
 * Chooses the snapshot of a start, before Spring's conditions read any. A start cannot try all that
 * a running application can, so marks remember the outcome.
 */
final class Choice {
  final Snapshot preferred;
  // Null if all are alike.
  final Snapshot alternative;
  // A change must then wait for the end of the start, or the runners would get it.
  final boolean avoidsFailure;
  private final Mark refused;
  private final Mark failed;
  // Those that have failed since the last start that worked, and the preferred one.
  private final List<Snapshot> tried = new ArrayList<>();
  private boolean hasEnded;

  /** The cache file has `saved`, and the last start has worked with `started`. */
  Choice(String cacheFile, Snapshot newest, Snapshot saved, Snapshot started) {
    refused = new Mark(cacheFile, ".refused");
    failed = new Mark(cacheFile, ".failed");
    // A new version of the application may need what the last one has refused.
    List<Snapshot> all =
        wasRefused(newest) ? List.of(saved, newest, started) : List.of(newest, saved, started);
    // If all have failed, the cause was elsewhere.
    if (!all.stream().allMatch(failed::names)) {
      all.stream().filter(failed::names).forEach(tried::add);
    }
    avoidsFailure = !tried.isEmpty();
    preferred = all.stream().filter(it -> !tried.contains(it)).findFirst().orElseThrow();
    alternative =
        all.stream().filter(it -> !it.changesSince(preferred).isEmpty()).findFirst().orElse(null);
    tried.add(preferred);
  }

  boolean wasRefused(Snapshot snapshot) {
    return refused.names(snapshot);
  }

  void noteVerdict(Snapshot snapshot, boolean isRefused) {
    if (isRefused || wasRefused(snapshot)) {
      refused.set(isRefused ? List.of(snapshot) : List.of());
    }
  }

  /** Returns whether the outcome counts. A failure does so also after a seeming success. */
  boolean noteStart(boolean works) {
    boolean counts = preferred.view != null && !(hasEnded && works);
    hasEnded = true;
    if (counts) {
      failed.set(works ? List.of() : tried);
    }
    return counts;
  }
}
