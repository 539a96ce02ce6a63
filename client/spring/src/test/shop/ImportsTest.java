// SPDX-License-Identifier: Apache-2.0

package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.expression.spel.standard.SpelExpressionParser;

/** Which files the starter reads, which it refuses, and what it does without a cluster. */
class ImportsTest extends Rig {
  private static final String DEFAULTS = "/defaults/application-prod.yml";
  private static final String COMMON = "/shop/application.yml";
  private static final String OWN = "/shop/shop-prod.properties";
  private static final String SECTIONS =
      """
      logging.level.none: off
      shop.greeting: plain
      pool.hosts: [a, b]
      ---
      spring.config.activate.on-profile: prod
      pool.hosts: [c]
      ---
      spring.config.activate.on-profile: dev
      shop.greeting: dev
      """;

  @BeforeEach
  void writeFiles() {
    member.write(Map.of(DEFAULTS, "shop: {greeting: default, orders: 1}\npool.maxSize: 2"));
    member.write(Map.of(COMMON, SECTIONS, OWN, "pool.max-size=3\ncity=Zürich"));
    member.write(Map.of("/shop/billing.yml", "["));
  }

  @Test
  void laterFilesWinAndOneRevisionChangesTwoImports() throws Exception {
    startShop("");
    assertShows("plain 1", "3 [c] Zürich", "UP");
    // Neither half of this change binds without the other.
    String linked = "shop.orders=${count}\nsize=4\npool.hosts=d,e\ncity=Bern";
    assertAccepted(member.apply(Map.of(DEFAULTS, "count: 7\npool.maxSize: ${size}", OWN, linked)));
    assertShows("plain 7", "4 [d, e] Bern", "UP");
    assertAccepted(member.apply(Map.of(DEFAULTS, "count: 8")));
    assertShows("plain 8", "1 [d, e] Bern", "UP");
  }

  @Test
  void refusesBadFilesWithTheirReason() throws Exception {
    startShop("");
    Map<String, String> reasons =
        Map.of(
            "# nothing", "has become empty",
            "logging.level.root: WARNN", "is no log level",
            "a: [", "line 1",
            "spring.profiles.active: dev", "only the application",
            "shop.greeting: half\npool.hosts: [x]\nshop.orders: -1", "must be greater than 0",
            "shop.greeting: half\npool.max-size: many", "pool.max-size is no valid int");
    assertAccepted(member.apply(Map.of(OWN, "city=Zürich")));
    for (String value : reasons.keySet()) {
      assertRefused(reasons.get(value), member.apply(Map.of(COMMON, value)));
      assertShows("plain 1", "2 [c] Zürich", "REFUSED");
      assertAccepted(member.apply(Map.of(COMMON, SECTIONS)));
      assertShows("plain 1", "2 [c] Zürich", "UP");
    }
  }

  @Test
  void startsOnTheCacheFileWhileTheKeysAreBadOrTheClusterIsDown() throws Exception {
    startShop("");
    assertAccepted(member.apply(Map.of(OWN, "city=Bern")));
    awaitCached("city=Bern");
    crash();
    member.write(Map.of(COMMON, ""));
    startShop("");
    assertShows("plain 1", "2 [c] Bern", "REFUSED");

    crash();
    member.setDown(true);
    startShop("");
    assertShows("plain 1", "2 [c] Bern", "STALE");
    member.setDown(false);
    assertAccepted(member.apply(Map.of(COMMON, "shop.greeting: back")));
    assertShows("back 1", "2 [] Bern", "UP");
  }

  @Test
  void fallsBackToStandbyAndNoticesEmptiedFileThere() throws Exception {
    member.setStandby(true);
    startShop("");
    assertShows("plain 1", "3 [c] Zürich", "STALE");
    awaitCached(SECTIONS);
    crash();

    // Only the cache file shows that this file had content, although both views are stale.
    member.write(Map.of(OWN, "", COMMON, "shop: {greeting: second, orders: 2}"));
    startShop("");
    assertShows("plain 1", "3 [c] Zürich", "STALE");
    member.setStandby(false);
    assertAccepted(member.apply(Map.of(OWN, "city=Basel")));
    assertShows("second 2", "2 [] Basel", "UP");
  }

  @Test
  void readsTheTokenFileForEachConnection() throws Exception {
    Path file = Files.writeString(home.resolve("token"), "first\n");
    member.demandToken("first");
    startShop(" --datum.token-file=" + file);
    assertAccepted(member.verdict());
    Files.writeString(file, "second\n");
    member.demandToken("second");
    assertAccepted(member.apply(Map.of(OWN, "city=Bern")));
    assertShows("plain 1", "2 [c] Bern", "UP");
  }

  private void startShop(String flags) throws IOException {
    String local = folder(Map.of("application-prod.properties", "city=local"));
    start(
        Shop.FLAGS + " --spring.profiles.active=prod --spring.config.location=" + local + flags,
        Shop.class);
  }

  private void assertShows(String offer, String pool, String status) {
    assertEquals(offer, Shop.offer(application));
    assertEquals(pool, Shop.pool(application));
    assertEquals(status, health("healthForPath('datum')"));
    assertEquals("UP", health("health()"));
  }

  /** The actuator's types have other packages in each version of Boot. */
  private Object health(String call) {
    return new SpelExpressionParser()
        .parseExpression(call + ".status.code")
        .getValue(application.getBean("healthEndpoint"));
  }
}
