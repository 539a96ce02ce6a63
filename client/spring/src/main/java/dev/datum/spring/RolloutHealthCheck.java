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

/** Tells a rollout whether this canary is healthy. Starting or stopping is not unhealthy. */
final class RolloutHealthCheck implements HealthCheck {
  private static final long CLOSING_MS = 500;

  private final CountDownLatch disconnect = new CountDownLatch(1);
  // Null until the context exists. A start with a rollout connects before that.
  private volatile ApplicationContext context;
  private volatile boolean wasLive;
  private volatile boolean wasReady;
  private volatile boolean isBroken;
  private volatile boolean isClosing;
  // True if the application was still starting at the last check.
  private volatile boolean isStarting;

  void attachTo(ApplicationContext context) {
    this.context = context;
  }

  void onEvent(ApplicationEvent event) {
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

  void onDisconnect() {
    disconnect.countDown();
  }

  @Override
  public boolean isStarting() {
    return isStarting;
  }

  @Override
  public void check() throws InterruptedException {
    Map<String, Object> unhealthy = unhealthy();
    if (!unhealthy.isEmpty()) {
      throw failureOf(unhealthy);
    }
  }

  @Override
  public Map<String, Throwable> failures() {
    try {
      Map<String, Object> unhealthy = unhealthy();
      Map<String, Throwable> failures = new TreeMap<>();
      unhealthy.keySet().forEach(name -> failures.put(name, failureOf(unhealthy)));
      return failures;
    } catch (InterruptedException | RuntimeException failure) {
      return Map.of("the actuator", failure);
    }
  }

  private static IllegalStateException failureOf(Map<String, Object> unhealthy) {
    return new IllegalStateException("Spring's health is " + unhealthy);
  }

  private Map<String, Object> unhealthy() throws InterruptedException {
    // The flags are read first, because the start may end while the actuator is answering.
    final boolean isLive = wasLive;
    final boolean isReady = wasReady;
    Map<String, Object> unhealthy =
        isLive && !isClosing ? new ActuatorHealth(context).unhealthy() : new TreeMap<>();
    isStarting =
        !isLive || !isReady && unhealthy.keySet().removeIf(it -> it.startsWith("readinessState"));
    if (isBroken) {
      unhealthy.put("livenessState", "BROKEN");
    }
    if (!unhealthy.isEmpty()) {
      // A web application refuses traffic just before it closes, so wait for a possible close.
      Thread.sleep(CLOSING_MS);
    }
    if (isClosing) {
      // Block, because the rollout would take a return from this method as a sign of health.
      disconnect.await();
      unhealthy.clear();
    }
    return unhealthy;
  }
}
