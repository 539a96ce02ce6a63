// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import io.micrometer.common.KeyValue;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import java.util.function.Consumer;

/** Tells of each request that Spring MVC or WebFlux has served whether it has failed. */
record RequestCounter(Consumer<Boolean> count) implements ObservationHandler<Observation.Context> {
  @Override
  public boolean supportsContext(Observation.Context context) {
    // Both web stacks have a class of this name, and the application may have neither.
    return context.getClass().getSimpleName().equals("ServerRequestObservationContext");
  }

  @Override
  public void onStop(Observation.Context context) {
    // Probes are no users, and the rollout has its own look at the health.
    if (!valueOf(context, "uri").startsWith("/actuator")) {
      count.accept(valueOf(context, "status").startsWith("5"));
    }
  }

  private static String valueOf(Observation.Context context, String key) {
    KeyValue found = context.getLowCardinalityKeyValue(key);
    return found == null ? "" : found.getValue();
  }
}
