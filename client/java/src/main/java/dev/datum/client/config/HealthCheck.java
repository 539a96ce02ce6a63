// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import java.util.Map;

/** Says whether the application works with the values of a rollout. */
public interface HealthCheck {
  /**
   * An exception fails the rollout, unless the check has failed since before the trial. The check
   * runs beside other callbacks.
   */
  void check() throws Exception;

  /**
   * Runs the check, and returns its failures by name. A check with several parts overrides this
   * method, so that an old trouble of one part hides no other. Users see the names.
   */
  default Map<String, Throwable> failures() {
    try {
      check();
      return Map.of();
    } catch (Throwable failure) {
      return Map.of("the health check", failure);
    }
  }

  /** While this is true, a good check is no sign of health, and the bake time does not begin. */
  default boolean isStarting() {
    return false;
  }
}
