// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.client.config.HealthCheck;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CountDownLatch;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.LivenessState;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.event.ContextClosedEvent;

/** Tells a rollout of the application's health. A start and an orderly stop are not unhealthy. */
final class Vitals implements HealthCheck {
  private static final long CLOSING_MS = 500;

  private final ApplicationContext context;
  private final CountDownLatch disconnect = new CountDownLatch(1);
  private volatile boolean wasLive;
  private volatile boolean wasReady;
  private volatile boolean isBroken;
  private volatile boolean isClosing;
  // At the last check.
  private volatile boolean isStarting;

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

  void noteDisconnect() {
    disconnect.countDown();
  }

  @Override
  public boolean isStarting() {
    return isStarting;
  }

  @Override
  public void check() throws InterruptedException {
    Map<String, String> troubles = new TreeMap<>();
    // The start may end during the check.
    final boolean isLive = wasLive;
    final boolean isReady = wasReady;
    if (isLive && !isClosing) {
      troubles.putAll(new Actuator(context).troubles());
    }
    isStarting =
        !isLive || !isReady && troubles.keySet().removeIf(it -> it.startsWith("readinessState"));
    if (isBroken) {
      troubles.put("livenessState", "BROKEN");
    }
    if (!troubles.isEmpty()) {
      // A web application refuses traffic just before it closes.
      Thread.sleep(CLOSING_MS);
    }
    if (isClosing) {
      // A return would be a sign of health.
      disconnect.await();
    } else if (!troubles.isEmpty()) {
      throw new IllegalStateException("Spring's health is " + troubles);
    }
  }
}
