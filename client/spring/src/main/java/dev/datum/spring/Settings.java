// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.Map;

/**
 * Holds the application's @ConfigurationProperties at one revision, and never changes. The starter
 * publishes each new Settings as an event, which a method with @EventListener can take.
 */
public final class Settings {
  // The key is the bean's name. A value may be null.
  final Map<String, Object> instances;
  private final long revision;

  Settings(long revision, Map<String, Object> instances) {
    this.revision = revision;
    this.instances = instances;
  }

  /** Returns a revision of the store that has these settings, or 0 if they are not from Datum. */
  public long revision() {
    return revision;
  }

  /** Returns the instance of this class. All callers share the instance, so do not change it. */
  public <T> T get(Class<T> type) {
    for (Object instance : instances.values()) {
      if (type.isInstance(instance)) {
        return type.cast(instance);
      }
    }
    throw new IllegalArgumentException(
        type.getName() + " is not among the @ConfigurationProperties that Datum refreshes");
  }
}
