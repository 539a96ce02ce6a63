// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.client.config.Binding;
import dev.datum.client.config.Config;
import dev.datum.client.config.View;
import java.io.IOException;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.InstantiationAwareBeanPostProcessor;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.boot.context.event.ApplicationStartedEvent;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.support.AbstractApplicationContext;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.util.ClassUtils;

/** Follows the cluster, gives each view to the {@link Changer}, and reports the outcome. */
final class Refresher
    implements Datum,
        BeanFactoryPostProcessor,
        ApplicationListener<ApplicationEvent>,
        DisposableBean {
  /** Tells {@link Reads} and {@link PropertiesBeans} of each bean. */
  final class Creations implements InstantiationAwareBeanPostProcessor {
    @Override
    public Object postProcessBeforeInstantiation(Class<?> type, String name) {
      var factory = context.getBeanFactory();
      // This is the last moment to choose the cached view: a bean is about to get properties.
      if (!hasBegun.get()
          && (AnnotationUtils.findAnnotation(type, ConfigurationProperties.class) != null
              || factory.containsSingleton(
                  AbstractApplicationContext.APPLICATION_EVENT_MULTICASTER_BEAN_NAME))) {
        begin();
      }
      if (factory.containsBeanDefinition(name)) {
        boolean isSingleton = factory.getBeanDefinition(name).isSingleton();
        reads.beginCreation(name, isSingleton, () -> factory.isCurrentlyInCreation(name));
      }
      return null;
    }

    /** This processor comes before the one that binds. */
    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
      var factory = context.getBeanFactory();
      if (factory.containsBeanDefinition(name) && factory.getBeanDefinition(name).isPrototype()) {
        reads.notePrototype(name);
      }
      if (changer != null && changer.beans.names().contains(name)) {
        changer.beans.noteType(name, ClassUtils.getUserClass(bean));
        boolean isSingleton = factory.getBeanDefinition(name).isSingleton();
        reads.beginBinding(name, isSingleton, () -> factory.isCurrentlyInCreation(name));
      }
      return bean;
    }

    /** Spring tells of a FactoryBean's product only afterwards, and not when it was begun. */
    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
      var factory = context.getBeanFactory();
      if (factory.containsSingleton(name)
          && factory.getSingleton(name) instanceof FactoryBean<?> maker
          && maker != bean
          && maker.isSingleton()) {
        reads.noteLateReader(System.currentTimeMillis() - PRODUCT_MS_MAX, List.of());
      }
      return bean;
    }
  }

  static final Log LOG = LogFactory.getLog(Datum.class);
  private static final long RETRY_MS = 5_000;
  private static final long PRODUCT_MS_MAX = 60_000;
  // A runner may never return.
  private static final long RUNNER_SECONDS_MAX = 10;

  private final ConfigurableApplicationContext context;
  // Null if the application imports nothing, as in its own tests.
  private final Imports imports;
  private final Reads reads;
  private final Vitals vitals;
  private final AtomicBoolean hasBegun = new AtomicBoolean();
  private final Thread connector = new Thread(this::keepConnecting, "datum-connect");
  private volatile boolean hasReachedRunners;
  private volatile boolean wasReady;
  private volatile Changer changer;
  private volatile Settings settings;
  private volatile Set<String> needsRestart = Set.of();
  private volatile Config config;
  private volatile Binding<Snapshot> binding;
  // The last snapshot without a trial that was in use.
  private volatile Snapshot good;

  Refresher(ConfigurableApplicationContext context) {
    this.context = context;
    imports = Imports.attachTo(context.getEnvironment());
    reads = imports == null ? new Reads() : imports.reads;
    vitals = new Vitals(context);
    connector.setDaemon(true);
  }

  @Override
  public Settings settings() {
    begin();
    if (settings == null) {
      throw new IllegalStateException("the properties are still being bound");
    }
    return settings;
  }

  @Override
  public void postProcessBeanFactory(ConfigurableListableBeanFactory factory) {
    if (imports != null) {
      factory.addBeanPostProcessor(new Creations());
      Imports.RUNNING.add(imports);
    }
  }

  @Override
  public void onApplicationEvent(ApplicationEvent event) {
    if (imports == null) {
      return;
    }
    vitals.note(event);
    // Spring Cloud's own refresh may take these up, and no rollback would undo that.
    if (changer != null
        && event.getSource() == context
        && event.getClass().getSimpleName().equals("EnvironmentChangeEvent")) {
      changer.restarts.keepForGood(needsRestart);
    }
    if (event instanceof ApplicationReadyEvent ready && ready.getApplicationContext() == context) {
      // A runner may have said so too early.
      wasReady = false;
    }
    // This comes after all listeners have got the ApplicationReadyEvent.
    if (event instanceof AvailabilityChangeEvent<?> change
        && change.getState() == ReadinessState.ACCEPTING_TRAFFIC
        && change.getSource() == context
        && !wasReady) {
      wasReady = true;
      reads.noteLateReader(0, List.of());
      reads.endStart();
      endStart();
    }
    if (event instanceof ApplicationStartedEvent started
        && started.getApplicationContext() == context) {
      hasReachedRunners = true;
      // The start may have handed work to other threads.
      reads.noteLateReader(0, List.of());
      CompletableFuture.delayedExecutor(RUNNER_SECONDS_MAX, TimeUnit.SECONDS)
          .execute(this::endStart);
    }
    if (!(event instanceof ContextRefreshedEvent refreshed)) {
      return;
    }
    if (refreshed.getApplicationContext() != context) {
      noteChild(refreshed.getApplicationContext());
      return;
    }
    begin();
    if (imports.choice().wasRefused(reads.live())) {
      // A lazy bean may have been the one that refused.
      Cloud.scopedBeans(context.getBeanFactory()).forEach(context::getBean);
      changer.beans.names().stream().filter(context::isSingleton).forEach(context::getBean);
    }
    try {
      if (imports.first() == null || !connect()) {
        connector.start();
      }
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void destroy() throws InterruptedException {
    Imports.RUNNING.remove(imports);
    if (hasReachedRunners) {
      endStart();
    }
    connector.interrupt();
    connector.join();
    if (config != null) {
      config.close();
    }
    vitals.noteDisconnect();
  }

  /** Spring ignores STALE and REFUSED in the health of the application, which still serves. */
  String status() {
    if (imports == null) {
      return "UNKNOWN";
    }
    if (binding == null || config.view().stale()) {
      return "STALE";
    }
    return binding.refusal().isPresent() ? "REFUSED" : "UP";
  }

  Map<String, Object> details() {
    Map<String, Object> details = new LinkedHashMap<>();
    details.put("revision", settings == null ? 0 : settings.revision());
    if (binding != null) {
      binding.refusal().map(Throwable::getMessage).ifPresent(why -> details.put("refusal", why));
    }
    if (config != null && config.view().rollout() != 0) {
      details.put("rollout", config.view().rollout());
    }
    if (!needsRestart.isEmpty()) {
      details.put("needsRestart", needsRestart);
    }
    return details;
  }

  private void begin() {
    if (hasBegun.getAndSet(true)) {
      return;
    }
    changer = new Changer(context, reads);
    settings = changer.start(imports == null ? null : imports.choice());
  }

  /** A servlet, a Feign client or a load balancer may start its own context at its first use. */
  private void noteChild(ApplicationContext child) {
    if (child instanceof ConfigurableApplicationContext started) {
      var factory = started.getBeanFactory();
      List<String> given =
          Stream.of(factory.getSingletonNames())
              .flatMap(bean -> Stream.of(factory.getDependenciesForBean(bean)))
              .filter(bean -> !factory.containsLocalBean(bean))
              .flatMap(bean -> Stream.of(bean, ScopedProxyUtils.getTargetBeanName(bean)))
              .toList();
      reads.noteLateReader(child.getStartupDate(), given);
    }
  }

  private void endStart() {
    imports.choice().noteStart(true);
  }

  private boolean connect() throws InterruptedException {
    try {
      config = imports.open(vitals);
    } catch (IOException error) {
      LOG.warn(error.getMessage());
      return false;
    }
    // What the starter itself reads is not part of the start.
    binding = reads.tryOut(null, null, () -> config.bind(this::read, this::install));
    return true;
  }

  private void keepConnecting() {
    try {
      while (!connect()) {
        Thread.sleep(RETRY_MS);
      }
    } catch (InterruptedException closed) {
      Thread.currentThread().interrupt();
    }
  }

  private Snapshot read(View view) throws IOException {
    Snapshot live = reads.live();
    if (!live.isTrial()) {
      good = live;
    }
    Snapshot next = new Snapshot(imports, view, good.view == null ? imports.cached() : good.view);
    if (live.isTrial() && !next.isTrial() && next.changesSince(live).isEmpty()) {
      // The rollout was written.
      good = next;
      settings = new Settings(view.revision(), settings.instances);
    }
    // The first snapshot came over another connection. A standby may not have it yet.
    boolean isOlder = view.stale() && view.revision() < live.revision();
    return isOlder || next.changesSince(live).isEmpty() ? live : next;
  }

  private void install(Snapshot next) {
    Set<String> changed = next.changesSince(reads.live());
    if (!changed.isEmpty()) {
      boolean returns = next.changesSince(good).isEmpty();
      boolean endsTrial =
          reads.live().isTrial() && !next.isTrial() && !good.changesSince(reads.live()).isEmpty();
      try {
        changer.change(settings, next, returns, shown -> settings = shown);
      } catch (Refusal refusal) {
        // A bean of the trial may refuse only the return, and not what was written meanwhile.
        if (endsTrial && !returns) {
          install(good);
          install(next);
          return;
        }
        imports.choice().noteVerdict(next, true);
        throw new IllegalArgumentException(changer.reasonOf(refusal, next));
      }
      String trial = next.isTrial() ? ", with rollout " + next.view.rollout() : "";
      LOG.info("The properties are those of revision " + next.revision() + trial);
      tell(changed, () -> Cloud.announce(context, this, changed));
      changer.restoreLogGroups();
      tell(changed, () -> context.publishEvent(settings));
    }
    imports.choice().noteVerdict(next, false);
    changer.restarts.keepForGood(Cloud.overrides(context.getEnvironment()));
    Set<String> stale = changer.needsRestart();
    if (!stale.isEmpty() && !stale.equals(needsRestart)) {
      LOG.warn("These properties need a restart: " + String.join(", ", stale));
    }
    needsRestart = stale;
    // A long report is cut, so the settings of this change come first.
    Set<String> newest = new HashSet<>(changed.stream().map(Restarts::settingOf).toList());
    config.needsRestart(
        stale.stream().sorted(Comparator.comparing(name -> !newest.contains(name))).toList());
  }

  private void tell(Set<String> changed, Runnable publish) {
    try {
      publish.run();
    } catch (RuntimeException error) {
      LOG.error("A listener has failed at revision " + settings.revision(), error);
      if (config.view().rollout() != 0) {
        // Its message may quote a secret.
        throw new IllegalArgumentException("a listener has thrown " + error.getClass().getName());
      }
      // The settings are in use, so this is no refusal. But the later listeners have missed them.
      changer.restarts.keepForGood(changed);
    }
  }
}
