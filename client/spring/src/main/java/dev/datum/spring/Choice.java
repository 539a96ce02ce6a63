// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.Set;
import org.springframework.beans.factory.BeanCreationException;

/**
 * Chooses between the newest snapshot and that of the cache file, before Spring's conditions read
 * either. A start cannot try all that a running application can, so marks remember the outcome.
 */
final class Choice {
  final Snapshot preferred;
  // Null if both are alike.
  final Snapshot alternative;
  // A change must then wait for the end of the start, or the runners would get it.
  final boolean avoidsFailure;
  private final boolean avoidsNewest;
  private final Set<String> differences;
  private final Mark refused;
  private final Mark failed;
  private boolean hasFailed;

  Choice(String cacheFile, Snapshot newest, Snapshot saved) {
    refused = new Mark(cacheFile, ".refused");
    failed = new Mark(cacheFile, ".failed");
    differences = saved.changesSince(newest);
    boolean differ = !differences.isEmpty();
    avoidsFailure = differ && failed.names(newest);
    // A new version of the application may need what the last one has refused.
    avoidsNewest = avoidsFailure || differ && wasRefused(newest) && !failed.names(saved);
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

  synchronized void noteSuccess() {
    if (!hasFailed && preferred.view != null) {
      failed.set(null);
    }
  }

  /** A database that is down is no reason to give the next start outdated values. */
  synchronized void noteFailure(Throwable error, Reads reads) {
    hasFailed = true;
    boolean hasReadChange = false;
    for (Throwable cause = error; cause != null; cause = cause.getCause()) {
      if (cause instanceof BeanCreationException creation && creation.getBeanName() != null) {
        hasReadChange = !reads.concerningAtAll(creation.getBeanName(), differences).isEmpty();
      }
    }
    if (avoidsNewest || hasReadChange || wasRefused(preferred)) {
      failed.set(preferred);
    }
  }
}
