// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.client.config.HealthCheck;
import java.util.function.Supplier;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.LivenessState;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.event.ContextClosedEvent;

/** Tells a rollout of the application's health. A start and an orderly stop are not unhealthy. */
final class Vitals implements HealthCheck {
  /** The status of the actuator's endpoint, such as "UP". */
  record Actuator(Supplier<String> status) {}

  private static final long CLOSING_MS = 500;

  private final ApplicationContext context;
  private volatile boolean wasLive;
  private volatile boolean wasReady;
  private volatile boolean isBroken;
  private volatile boolean isClosing;

  Vitals(ApplicationContext context) {
    this.context = context;
  }

  void note(ApplicationEvent event) {
    if (event instanceof AvailabilityChangeEvent<?> change) {
      if (change.getState() instanceof LivenessState state) {
        wasLive = true;
        isBroken = state == LivenessState.BROKEN;
      } else if (change.getState() == ReadinessState.ACCEPTING_TRAFFIC) {
        wasReady = true;
      }
    } else if (event instanceof ContextClosedEvent && event.getSource() == context) {
      isClosing = true;
    }
  }

  @Override
  public void check() throws InterruptedException {
    if (isClosing) {
      return;
    }
    Actuator actuator = context.getBeanProvider(Actuator.class).getIfAvailable();
    String status = actuator == null || !wasLive ? "UP" : actuator.status().get();
    if (isBroken || status.equals("DOWN") || wasReady && status.equals("OUT_OF_SERVICE")) {
      // A web application refuses traffic just before it closes.
      Thread.sleep(CLOSING_MS);
      if (!isClosing) {
        throw new IllegalStateException("Spring's health is " + (isBroken ? "BROKEN" : status));
      }
    }
  }
}
