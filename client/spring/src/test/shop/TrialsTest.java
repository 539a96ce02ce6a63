// SPDX-License-Identifier: Apache-2.0

package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.datum.shaded.client.applicationspb.ReportRequest;
import dev.datum.spring.Settings;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.CommandLineRunner;
import org.springframework.boot.availability.ApplicationAvailabilityBean;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.AvailabilityState;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.event.EventListener;

/** The application as a canary of rollouts. */
class TrialsTest extends Rig {
  private static final String FLAGS =
      Shop.FLAGS + " --management.endpoint.health.probes.enabled=true";

  /** Some greetings make it unready, or create a bean that needs a property of the trial. */
  static class Moody {
    @Autowired private ApplicationContext context;

    @Value("${threads:1}")
    private int threads;

    @Bean
    @Lazy
    StringBuilder feature(@Value("${feature.url}") String url) {
      return new StringBuilder(url);
    }

    @EventListener
    void use(Settings settings) {
      String now = settings.get(Shop.Offer.class).greeting();
      AvailabilityChangeEvent.publish(
          context,
          now.equals("sick") ? ReadinessState.REFUSING_TRAFFIC : ReadinessState.ACCEPTING_TRAFFIC);
      if (now.startsWith("lazy")) {
        context.getBean("feature");
      }
      if (now.equals("lazy")) {
        throw new IllegalStateException();
      }
    }
  }

  /** Its runner keeps the application unready. It counts the checks of the readiness. */
  static class WarmUp extends ApplicationAvailabilityBean implements CommandLineRunner {
    static final Semaphore CHECKS = new Semaphore(0);
    static final Semaphore END = new Semaphore(0);

    @Override
    public void run(String... arguments) {
      END.acquireUninterruptibly();
    }

    @Override
    public <S extends AvailabilityState> S getState(Class<S> type) {
      CHECKS.release(type == ReadinessState.class ? 1 : 0);
      return super.getState(type);
    }
  }

  @BeforeEach
  void writeFile() {
    member.write(shopWith("hello", ""));
  }

  @ParameterizedTest(name = "with the endpoint {0}")
  @ValueSource(strings = {"health", "info"})
  void unhealthyApplicationLeavesItsTrial(String exposed) {
    start(
        FLAGS + " --management.endpoints.web.exposure.include=" + exposed, Shop.class, Moody.class);
    member.tryOut(shopWith("sick", ""));
    var report = member.await("a failure", it -> !it.getTrialFailure().isEmpty());
    assertHas(report.getTrialFailure(), "unhealthy", "readinessState");
    assertAccepted(member.abort());
    assertEquals("hello 1", Shop.offer(application));
  }

  @Test
  void reportsItsLabelsAndWhatTheTrialCannotShow() {
    start(FLAGS + " --datum.labels.zone=a", Shop.class, Moody.class);
    ReportRequest report = assertAccepted(member.tryOut(shopWith("hello", "threads: 9")));
    assertEquals(List.of("zone=a"), report.getLabelsList());
    assertEquals("threads", report.getNeedsRestart());
    assertEquals("", member.abort().getNeedsRestart());
  }

  @Test
  void readinessAfterDrainEndsNoStart() {
    start(FLAGS, Shop.class, Moody.class);
    // A request reads the property.
    CompletableFuture.completedFuture("city")
        .thenApplyAsync(application.getEnvironment()::getProperty)
        .join();
    assertAccepted(member.apply(shopWith("sick", "")));
    assertAccepted(member.apply(shopWith("hello", "")));
    assertEquals("", member.tryOut(shopWith("hello", "city: Bern")).getNeedsRestart());
  }

  @Test
  void beanThatOnlyTheTrialCanCreateRefusesNoReturn() {
    start(FLAGS, Shop.class, Moody.class);
    ReportRequest report = member.tryOut(shopWith("lazy", "feature.url: a"));
    assertHas(report.getTrialFailure(), "a listener has thrown");
    assertAccepted(member.abort());
    assertEquals("hello 1", Shop.offer(application));
  }

  @Test
  void beanThatOnlyTheTrialCanCreateRefusesNoWriteDuringIt() {
    start(FLAGS, Shop.class, Moody.class);
    assertAccepted(member.tryOut(shopWith("lazy and well", "feature.url: a")));
    assertEquals("lazy and well 1", Shop.offer(application));
    assertAccepted(member.apply(shopWith("direct", "")));
    assertEquals("direct 1", Shop.offer(application));
  }

  @Test
  void orderlyStopSavesNoTrialAndIsNoFailure() throws Exception {
    start(FLAGS, Shop.class);
    assertAccepted(member.tryOut(shopWith("trial", "")));
    stop();
    assertAccepted(member.await("the stop", ReportRequest::getStops));
    assertTrue(isCached(fileWith("hello", "")));
    assertFalse(isCached(fileWith("trial", "")));
  }

  static class FailingRunner implements CommandLineRunner {
    @Override
    public void run(String... arguments) {
      throw new UnsupportedOperationException("it quotes a secret");
    }
  }

  @Test
  void startWithTrialNeedsRestartAfterAbort() {
    member.tryAtStart(shopWith("early", "threads: 9"));
    start(FLAGS, Shop.class, Moody.class);
    assertEquals("early 1", Shop.offer(application));
    var healthy = member.await("a sign of health", it -> it.getTriedMs() > 1 && !it.getStarts());
    assertEquals("", healthy.getNeedsRestart());
    assertEquals("threads", assertAccepted(member.abort()).getNeedsRestart());
  }

  @Test
  void runnerThatFailsRefusesTheTrialOfItsStart() {
    member.tryAtStart(shopWith("early", ""));
    assertThrows(RuntimeException.class, () -> start(FLAGS, Shop.class, FailingRunner.class));
    assertEquals(
        "the start has failed with java.lang.UnsupportedOperationException",
        member.await("the stop", it -> it.getStops()).getTrialFailure());
  }

  @Test
  void givesNoSignOfHealthBeforeItIsReady() throws Exception {
    var started = CompletableFuture.runAsync(() -> start(FLAGS, Shop.class, WarmUp.class));
    try {
      assertAccepted(member.tryOut(shopWith("early", "")));
      // The first check has ended when the second begins.
      assertTrue(WarmUp.CHECKS.tryAcquire(2, PATIENCE.toSeconds(), TimeUnit.SECONDS));
      assertEquals(1, assertAccepted(member.verdict()).getTriedMs());
    } finally {
      WarmUp.END.release();
      started.get();
    }
    assertAccepted(member.await("a sign of health", it -> it.getTriedMs() > 1));
    assertAccepted(member.finish());
    assertEquals("early 1", Shop.offer(application));
  }

  @Test
  @Tag("cloud")
  void noListenerRefusesTheReturn() {
    start(FLAGS, Shop.class);
    assertAccepted(member.tryOut(shopWith("grown", "")));
    ApplicationListener<ApplicationEvent> clumsy =
        event -> {
          if (event.getClass().getSimpleName().equals("RefreshScopeRefreshedEvent")) {
            throw new IllegalStateException("cannot shrink");
          }
        };
    application.addApplicationListener(clumsy);
    assertEquals("shop.greeting", assertAccepted(member.abort()).getNeedsRestart());
    assertEquals("hello 1", Shop.offer(application));
  }

  private static Map<String, String> shopWith(String greeting, String more) {
    return Map.of("/shop/application.yml", fileWith(greeting, more));
  }

  private static String fileWith(String greeting, String more) {
    return "shop: {orders: 1, greeting: " + greeting + "}\n" + more;
  }
}
