// SPDX-License-Identifier: Apache-2.0

package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.datum.spring.Settings;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Scope;
import org.springframework.context.annotation.ScopedProxyMode;
import org.springframework.context.event.EventListener;
import org.springframework.core.env.Environment;

/** The report names only what was read during a creation. A cache must listen for changes. */
class LateReadsTest extends Rig {
  static class Cache {
    final Map<String, String> texts = new ConcurrentHashMap<>();
    @Autowired private Environment environment;
    @Autowired private Shop.Pool pool;

    String text() {
      return texts.computeIfAbsent("", key -> environment.getProperty("city") + pool.getMaxSize());
    }
  }

  static class ListeningCache extends Cache {
    @EventListener
    void onChange(Settings settings) {
      texts.clear();
    }
  }

  static class Cities {
    final List<String> names = new ArrayList<>();
  }

  @Scope(value = "refresh", proxyMode = ScopedProxyMode.TARGET_CLASS)
  static class Branch {
    Branch(Cities cities, @Value("${city}") String city) {
      cities.names.add(city);
    }
  }

  @BeforeEach
  void writeFile() {
    member.write(shopWith("Bern", 2));
  }

  @Test
  void cacheKeepsTheOldValuesAndIsNotReported() {
    assertEquals("Bern2", textAfterChange(Cache.class));
  }

  @Test
  void cacheThatListensGetsTheNewValues() {
    assertEquals("Basel3", textAfterChange(ListeningCache.class));
  }

  @Test
  @Tag("cloud")
  void scopedBeanThatAddsToSharedCollectionIsCreatedAgain() {
    start(Shop.FLAGS, Shop.class, Cities.class, Branch.class);
    assertEquals("", assertAccepted(member.apply(shopWith("Basel", 2))).getNeedsRestart());
    assertEquals(List.of("Bern", "Basel"), application.getBean(Cities.class).names);
  }

  private String textAfterChange(Class<? extends Cache> type) {
    start(Shop.FLAGS, Shop.class, type);
    Cache cache = application.getBean(type);
    assertEquals("Bern2", cache.text());
    assertEquals("", assertAccepted(member.apply(shopWith("Basel", 3))).getNeedsRestart());
    return cache.text();
  }

  private static Map<String, String> shopWith(String city, int size) {
    return Map.of(
        "/shop/application.yml",
        "{shop.orders: 1, city: %s, pool.max-size: %d}".formatted(city, size));
  }
}
