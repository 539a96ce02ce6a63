// SPDX-License-Identifier: Apache-2.0

package shop;

import dev.datum.spring.Datum;
import jakarta.validation.constraints.Positive;
import java.util.ArrayList;
import java.util.List;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.ApplicationContext;
import org.springframework.validation.annotation.Validated;

/** The README's application without its web server, and with a class that has setters. */
@EnableAutoConfiguration
@EnableConfigurationProperties({Shop.Offer.class, Shop.Pool.class})
class Shop {
  static final String FLAGS =
      "--spring.application.name=shop"
          + " --spring.config.import=optional:datum:/defaults/,datum:/shop/";

  @Validated
  @ConfigurationProperties("shop")
  record Offer(String greeting, @Positive int orders) {}

  @ConfigurationProperties("pool")
  static class Pool {
    private int maxSize = 1;
    private final List<String> hosts = new ArrayList<>();

    public int getMaxSize() {
      return maxSize;
    }

    public void setMaxSize(int size) {
      maxSize = size;
    }

    public List<String> getHosts() {
      return hosts;
    }
  }

  static String offer(ApplicationContext shop) {
    Offer offer = shop.getBean(Datum.class).settings().get(Offer.class);
    return offer.greeting() + " " + offer.orders();
  }

  static String pool(ApplicationContext shop) {
    Pool pool = shop.getBean(Pool.class);
    return pool.maxSize + " " + pool.hosts + " " + shop.getEnvironment().getProperty("city");
  }
}
