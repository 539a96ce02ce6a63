// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Adds the bean {@link Datum}, and the health indicator "datum" if there is an actuator. */
@AutoConfiguration
public class DatumAutoConfiguration {
  @Bean
  static Refresher datum(ConfigurableApplicationContext context) {
    return new Refresher(context);
  }

  @Bean
  static DefinitionPlaceholders datumPlaceholders() {
    return new DefinitionPlaceholders();
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "io.micrometer.observation.ObservationHandler")
  static class Requests {
    @Bean
    RequestCounter datumRequestCounter(Refresher datum) {
      return new RequestCounter(datum::countRequest);
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(org.springframework.boot.actuate.health.HealthIndicator.class)
  static class HealthOfBoot3 {
    @Bean
    org.springframework.boot.actuate.health.HealthIndicator datumHealthIndicator(Refresher datum) {
      return () ->
          org.springframework.boot.actuate.health.Health.status(datum.status())
              .withDetails(datum.details())
              .build();
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(HealthIndicator.class)
  static class HealthOfBoot4 {
    @Bean
    HealthIndicator datumHealthIndicator(Refresher datum) {
      return () -> Health.status(datum.status()).withDetails(datum.details()).build();
    }
  }
}
