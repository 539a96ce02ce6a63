// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.context.event.ApplicationEnvironmentPreparedEvent;
import org.springframework.boot.context.event.ApplicationFailedEvent;
import org.springframework.boot.context.event.SpringApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;

/** Tells the {@link Imports} of a start. It runs right after Spring has loaded them. */
@Order(Ordered.HIGHEST_PRECEDENCE + 11)
final class Starts implements ApplicationListener<SpringApplicationEvent> {
  // The events of a child context arrive here too.
  private SpringApplication application;
  private Imports imports;

  @Override
  public void onApplicationEvent(SpringApplicationEvent event) {
    if (event instanceof ApplicationEnvironmentPreparedEvent prepared) {
      application = event.getSpringApplication();
      imports = Imports.attachTo(prepared.getEnvironment());
    } else if (event instanceof ApplicationFailedEvent
        && imports != null
        && event.getSpringApplication() == application) {
      imports.noteFailedStart();
    }
  }
}
