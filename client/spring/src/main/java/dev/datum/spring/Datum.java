// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

/** The bean that gives the application its newest good settings. Any thread may use it. */
public interface Datum {
  /** Take all that one request needs from one result, so that it belongs to one revision. */
  Settings settings();
}
