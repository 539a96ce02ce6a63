// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.springframework.context.ApplicationContext;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.util.ClassUtils;

/** Asks the actuator of Boot 3 or 4, if there is one. Their types differ only in the packages. */
record Actuator(ApplicationContext context) {
  private static final List<String> PACKAGES =
      List.of("actuate.health.", "health.actuate.endpoint.", "health.contributor.");

  /** The statuses of the components that make the application unhealthy, by their names. */
  Map<String, String> troubles() {
    Map<String, Object> statuses = new TreeMap<>();
    Map<String, Object> endpoints = beans("HealthEndpoint");
    for (Object endpoint : endpoints.values()) {
      Object health = ask(endpoint, "health()");
      if (isBad(ask(health, "status"))) {
        ((Map<?, ?>) ask(health, "components"))
            .forEach((name, part) -> statuses.put(name.toString(), ask(part, "status")));
      }
    }
    // Spring makes no endpoint that is not exposed.
    if (endpoints.isEmpty()) {
      beans("HealthContributor").forEach((name, it) -> add(name, it, "health()", statuses));
      beans("ReactiveHealthContributor")
          .forEach((name, it) -> add(name, it, "health().block()", statuses));
    }
    Map<String, String> troubles = new TreeMap<>();
    statuses.values().removeIf(status -> !isBad(status));
    statuses.forEach((name, status) -> troubles.put(name, status.toString()));
    return troubles;
  }

  private static void add(String name, Object contributor, String call, Map<String, Object> all) {
    if (contributor instanceof Iterable<?> parts) {
      parts.forEach(it -> add(name + "/" + ask(it, "name"), ask(it, "contributor"), call, all));
    } else {
      all.put(name, ask(contributor, call + "?.status"));
    }
  }

  private boolean isBad(Object status) {
    return status != null
        && (List.of("DOWN", "OUT_OF_SERVICE").contains(status.toString())
            || beans("HttpCodeStatusMapper").values().stream()
                .anyMatch(it -> (int) ask(List.of(it, status), "[0].getStatusCode([1])") >= 500));
  }

  private Map<String, Object> beans(String type) {
    Map<String, Object> found = new TreeMap<>();
    ClassLoader loader = context.getClassLoader();
    for (String home : PACKAGES) {
      String name = "org.springframework.boot." + home + type;
      if (ClassUtils.isPresent(name, loader)) {
        found.putAll(context.getBeansOfType(ClassUtils.resolveClassName(name, loader)));
      }
    }
    return found;
  }

  private static Object ask(Object target, String expression) {
    return new SpelExpressionParser().parseExpression(expression).getValue(target);
  }
}
