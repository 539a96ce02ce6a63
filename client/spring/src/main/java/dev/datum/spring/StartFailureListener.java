// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.context.event.ApplicationEnvironmentPreparedEvent;
import org.springframework.boot.context.event.ApplicationFailedEvent;
import org.springframework.boot.context.event.SpringApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.core.env.ConfigurableEnvironment;

/**
 * Tells {@link StartupChoice} that a start has failed. This listener runs before Spring loads the
 * imports (order 10), so that it has the environment even if the loading fails.
 */
@Order(Ordered.HIGHEST_PRECEDENCE + 9)
final class StartFailureListener implements ApplicationListener<SpringApplicationEvent> {
  @Order(Ordered.HIGHEST_PRECEDENCE + 11)
  static final class Attacher implements ApplicationListener<ApplicationEnvironmentPreparedEvent> {
    @Override
    public void onApplicationEvent(ApplicationEnvironmentPreparedEvent event) {
      Imports.attachTo(event.getEnvironment());
    }
  }

  // Identifies our application, because the events of a child context arrive here too.
  private SpringApplication application;
  private ConfigurableEnvironment environment;

  @Override
  public void onApplicationEvent(SpringApplicationEvent event) {
    if (event instanceof ApplicationEnvironmentPreparedEvent prepared) {
      application = event.getSpringApplication();
      environment = prepared.getEnvironment();
    } else if (event instanceof ApplicationFailedEvent failed
        && event.getSpringApplication() == application) {
      Imports imports = Imports.attachTo(environment);
      if (imports != null) {
        imports.choice().recordStart(false);
        imports.failTrial(failed.getException());
      }
    }
  }
}
