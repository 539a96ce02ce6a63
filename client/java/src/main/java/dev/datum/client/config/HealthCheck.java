// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

/** Says whether the application works with the values of a rollout. */
public interface HealthCheck {
  /** An exception fails the rollout. The check runs on its own thread, beside other callbacks. */
  void check() throws Exception;

  /** While this is true, a good check is no sign of health, and the bake time does not begin. */
  default boolean isStarting() {
    return false;
  }
}
