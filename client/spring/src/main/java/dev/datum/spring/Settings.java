// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.Map;

/**
 * The application's @ConfigurationProperties at one revision. They never change. Each new one is
 * also published as an event, which a method with @EventListener can take.
 */
public final class Settings {
  final Documents documents;
  final Map<String, PropertiesBeans.Bound> beans;
  private final long revision;

  Settings(long revision, Documents documents, Map<String, PropertiesBeans.Bound> beans) {
    this.revision = revision;
    this.documents = documents;
    this.beans = beans;
  }

  /** A revision of the store with these settings. 0 if they are not from Datum. */
  public long revision() {
    return revision;
  }

  /** Returns the instance of this class. Do not change it. */
  public <T> T get(Class<T> type) {
    for (PropertiesBeans.Bound bean : beans.values()) {
      if (type.isInstance(bean.instance())) {
        return type.cast(bean.instance());
      }
    }
    throw new IllegalArgumentException(
        type.getName() + " is not among the @ConfigurationProperties that Datum refreshes");
  }
}
