// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.springframework.context.ApplicationContext;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.util.ClassUtils;

/** Reads the actuator's health by reflection, because Boot 3 and 4 use different packages. */
record ActuatorHealth(ApplicationContext context) {
  private static final List<String> PACKAGES =
      List.of("actuate.health.", "health.actuate.endpoint.", "health.contributor.");

  /** Returns the status of each component that makes the application unhealthy, by name. */
  Map<String, Object> unhealthy() {
    Map<String, Object> statuses = new TreeMap<>();
    Map<String, Object> endpoints = beans("HealthEndpoint");
    for (Object endpoint : endpoints.values()) {
      Object health = evaluate(endpoint, "health()");
      if (isUnhealthy(evaluate(health, "status"))) {
        ((Map<?, ?>) evaluate(health, "components"))
            .forEach((name, part) -> statuses.put(name.toString(), evaluate(part, "status")));
      }
    }
    // Spring creates no endpoint that is not exposed, so this branch asks each contributor.
    if (endpoints.isEmpty()) {
      beans("HealthContributor").forEach((name, it) -> add(name, it, "health()", statuses));
      beans("ReactiveHealthContributor")
          .forEach((name, it) -> add(name, it, "health().block()", statuses));
    }
    statuses.values().removeIf(status -> !isUnhealthy(status));
    return statuses;
  }

  private static void add(String name, Object contributor, String call, Map<String, Object> all) {
    if (contributor instanceof Iterable<?> parts) {
      parts.forEach(
          it -> add(name + "/" + evaluate(it, "name"), evaluate(it, "contributor"), call, all));
    } else {
      all.put(name, evaluate(contributor, call + "?.status"));
    }
  }

  private boolean isUnhealthy(Object status) {
    return status != null
        && (List.of("DOWN", "OUT_OF_SERVICE").contains(status.toString())
            || beans("HttpCodeStatusMapper").values().stream()
                .anyMatch(
                    it -> (int) evaluate(List.of(it, status), "[0].getStatusCode([1])") >= 500));
  }

  private Map<String, Object> beans(String type) {
    Map<String, Object> found = new TreeMap<>();
    ClassLoader loader = context.getClassLoader();
    for (String packageName : PACKAGES) {
      String name = "org.springframework.boot." + packageName + type;
      if (ClassUtils.isPresent(name, loader)) {
        found.putAll(context.getBeansOfType(ClassUtils.resolveClassName(name, loader)));
      }
    }
    return found;
  }

  private static Object evaluate(Object target, String expression) {
    return new SpelExpressionParser().parseExpression(expression).getValue(target);
  }
}
