// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

/** This bean gives the application its newest accepted settings. Any thread may use the bean. */
public interface Datum {
  /** Returns the current settings. Call this once for each request, to get a single revision. */
  Settings settings();
}
