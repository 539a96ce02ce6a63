// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.Map;

/**
 * The application's @ConfigurationProperties at one revision. They never change. Each new one is
 * also published as an event, which a method with @EventListener can take.
 */
public final class Settings {
  // By the name of the bean. A value may be null.
  final Map<String, Object> instances;
  private final long revision;

  Settings(long revision, Map<String, Object> instances) {
    this.revision = revision;
    this.instances = instances;
  }

  /** A revision of the store with these settings. 0 if they are not from Datum. */
  public long revision() {
    return revision;
  }

  /** Returns the instance of this class. Do not change it. */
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
