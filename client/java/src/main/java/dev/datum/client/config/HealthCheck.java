// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

/** Says whether the application works with the values of a rollout. */
public interface HealthCheck {
  /** An exception fails the rollout. The check runs on its own thread, beside other callbacks. */
  void check() throws Exception;
}
