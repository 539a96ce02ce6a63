// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.client.config.Binding;
import dev.datum.client.config.Config;
import dev.datum.client.config.View;
import java.io.IOException;
import java.util.ArrayList;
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

/**
 * Connects the application to the cluster. This bean watches the imported keys, passes each new
 * snapshot to the {@link ChangeApplier}, notifies the application's listeners, and reports to the
 * cluster whether the change was refused or needs a restart.
 */
final class Refresher
    implements Datum,
        BeanFactoryPostProcessor,
        ApplicationListener<ApplicationEvent>,
        DisposableBean {
  /** Reports the creation of each bean to {@link ReadTracker} and {@link PropertiesBeans}. */
  final class CreationListener implements InstantiationAwareBeanPostProcessor {
    @Override
    public Object postProcessBeforeInstantiation(Class<?> type, String name) {
      var factory = context.getBeanFactory();
      // A bean is about to get properties, so the start must settle on its snapshot now.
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

    /** Spring calls this method before it binds the bean's properties. */
    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
      var factory = context.getBeanFactory();
      if (factory.containsBeanDefinition(name) && factory.getBeanDefinition(name).isPrototype()) {
        reads.recordPrototype(name);
      }
      if (applier != null && applier.beans.names().contains(name)) {
        applier.beans.recordType(name, ClassUtils.getUserClass(bean));
        boolean isSingleton = factory.getBeanDefinition(name).isSingleton();
        reads.beginBinding(name, isSingleton, () -> factory.isCurrentlyInCreation(name));
      }
      return bean;
    }

    /** Spring announces a FactoryBean's product only afterwards, so all recent reads count. */
    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
      var factory = context.getBeanFactory();
      if (factory.containsSingleton(name)
          && factory.getSingleton(name) instanceof FactoryBean<?> factoryBean
          && factoryBean != bean
          && factoryBean.isSingleton()) {
        reads.recordFinishedReader(System.currentTimeMillis() - PRODUCT_MS_MAX, List.of());
      }
      return bean;
    }
  }

  static final Log LOG = LogFactory.getLog(Datum.class);
  private static final long RETRY_MS = 5_000;
  // The starter assumes that a FactoryBean creates its product within this time.
  private static final long PRODUCT_MS_MAX = 60_000;
  // A start counts as successful after this time, because a runner may never return.
  private static final long RUNNER_SECONDS_MAX = 10;

  private final ConfigurableApplicationContext context;
  // Null if the application imports nothing from Datum, as in the application's own tests.
  private final Imports imports;
  private final ReadTracker reads;
  private final RolloutHealthCheck healthCheck;
  private final AtomicBoolean hasBegun = new AtomicBoolean();
  private final Thread connector = new Thread(this::keepConnecting, "datum-connect");
  private volatile boolean hasReachedRunners;
  private volatile boolean wasReady;
  private volatile ChangeApplier applier;
  private volatile Settings settings;
  private volatile Set<String> needsRestart = Set.of();
  private volatile Config config;
  private volatile Binding<Snapshot> binding;
  // The last live snapshot that had no values of a rollout, or else the snapshot of the start.
  private volatile Snapshot accepted;
  // The properties that needed a restart when `accepted` was live.
  private volatile Set<String> staleBefore = Set.of();

  Refresher(ConfigurableApplicationContext context) {
    this.context = context;
    imports = Imports.attachTo(context.getEnvironment());
    reads = imports == null ? new ReadTracker() : imports.reads;
    healthCheck = imports == null ? new RolloutHealthCheck() : imports.health;
    healthCheck.attachTo(context);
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
      factory.addBeanPostProcessor(new CreationListener());
      Imports.RUNNING.add(imports);
    }
  }

  @Override
  public void onApplicationEvent(ApplicationEvent event) {
    if (imports == null) {
      return;
    }
    healthCheck.onEvent(event);
    // Spring Cloud's own refresh may apply the pending values, and no rollback would undo that.
    if (applier != null
        && event.getSource() == context
        && event.getClass().getSimpleName().equals("EnvironmentChangeEvent")) {
      applier.report.requireRestart(needsRestart);
    }
    if (event instanceof ApplicationReadyEvent ready && ready.getApplicationContext() == context) {
      // A runner may have published the readiness before the start had ended.
      wasReady = false;
    }
    // Spring publishes the readiness after all listeners have got the ApplicationReadyEvent.
    if (event instanceof AvailabilityChangeEvent<?> change
        && change.getState() == ReadinessState.ACCEPTING_TRAFFIC
        && change.getSource() == context
        && !wasReady) {
      wasReady = true;
      reads.recordFinishedReader(0, List.of());
      reads.endStart();
      recordSuccessfulStart();
    }
    if (event instanceof ApplicationStartedEvent started
        && started.getApplicationContext() == context) {
      hasReachedRunners = true;
      // Earlier reads of other threads count too, because those threads may work for the start.
      reads.recordFinishedReader(0, List.of());
      CompletableFuture.delayedExecutor(RUNNER_SECONDS_MAX, TimeUnit.SECONDS)
          .execute(this::recordSuccessfulStart);
    }
    if (!(event instanceof ContextRefreshedEvent refreshed)) {
      return;
    }
    if (refreshed.getApplicationContext() != context) {
      recordChildContext(refreshed.getApplicationContext());
      return;
    }
    begin();
    if (imports.choice().wasRefused(reads.live())) {
      // A lazy bean may have refused these values in the last run, and must get to refuse again.
      SpringCloud.scopedBeans(context.getBeanFactory()).forEach(context::getBean);
      applier.beans.names().stream().filter(context::isSingleton).forEach(context::getBean);
    }
    try {
      if (!imports.choice().isFromDatum() || !connect()) {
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
      recordSuccessfulStart();
    }
    connector.interrupt();
    connector.join();
    if (config != null) {
      config.close();
    } else if (imports != null) {
      imports.disconnect();
    }
    healthCheck.onDisconnect();
  }

  void countRequest(boolean failed) {
    if (config != null) {
      config.countRequest(failed);
    }
  }

  /** Spring ignores STALE and REFUSED in the overall health, so the application keeps serving. */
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
    applier = new ChangeApplier(context, reads);
    settings = applier.start(imports == null ? null : imports.choice());
  }

  /** Records the reads of a child context, which a Feign client, for example, starts late. */
  private void recordChildContext(ApplicationContext child) {
    if (child instanceof ConfigurableApplicationContext started) {
      var factory = started.getBeanFactory();
      List<String> given =
          Stream.of(factory.getSingletonNames())
              .flatMap(bean -> Stream.of(factory.getDependenciesForBean(bean)))
              .filter(bean -> !factory.containsLocalBean(bean))
              .flatMap(bean -> Stream.of(bean, ScopedProxyUtils.getTargetBeanName(bean)))
              .toList();
      reads.recordFinishedReader(child.getStartupDate(), given);
    }
  }

  private void recordSuccessfulStart() {
    imports.choice().recordStart(true);
  }

  private boolean connect() throws InterruptedException {
    try {
      config = imports.connect();
    } catch (IOException error) {
      LOG.warn(error.getMessage());
      return false;
    }
    // The empty frame keeps the starter's own reads from counting as reads of the start.
    binding = reads.withSnapshot(null, null, () -> config.bind(this::read, this::install));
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

  /** Parses a view of the keys. Returns the live snapshot if there is nothing to apply. */
  private Snapshot read(View view) throws IOException {
    Snapshot live = reads.live();
    if (!live.isRollout() || accepted == null) {
      accepted = live;
    }
    Snapshot next =
        new Snapshot(imports, view, accepted.view == null ? imports.cached() : accepted.view);
    if (live.isRollout() && !next.isRollout() && next.changesSince(live).isEmpty()) {
      // The cluster has stored the rollout's values, so they are now the accepted values.
      accepted = next;
      settings = new Settings(view.revision(), settings.instances);
      reportRestarts(next, Set.of());
    }
    // A standby may lag behind the snapshot of the start, and must not bring older values back.
    boolean isOlder = view.stale() && view.revision() < live.revision();
    return isOlder || next.changesSince(live).isEmpty() ? live : next;
  }

  /** Applies the snapshot and reports. An exception makes the library report a refusal. */
  private void install(Snapshot next) {
    Set<String> changed = next.changesSince(reads.live());
    if (!changed.isEmpty()) {
      // After a start with a rollout, no bean may block the return to the stored keys.
      boolean isRevert =
          accepted.isRollout() ? !next.isRollout() : next.changesSince(accepted).isEmpty();
      boolean endsRollout =
          reads.live().isRollout()
              && !next.isRollout()
              && !accepted.changesSince(reads.live()).isEmpty();
      try {
        applier.change(settings, next, isRevert, it -> settings = it);
      } catch (Refusal refusal) {
        // A bean that needs the rollout's values must not refuse an unrelated write.
        if (endsRollout && !isRevert) {
          install(accepted);
          install(next);
          return;
        }
        imports.choice().recordVerdict(next, true);
        throw new IllegalArgumentException(applier.reasonOf(refusal, next));
      }
      String rollout = next.isRollout() ? ", with rollout " + next.view.rollout() : "";
      LOG.info("The properties are those of revision " + next.revision() + rollout);
      notifyListeners(changed, () -> SpringCloud.publishChange(context, this, changed));
      applier.restoreLogGroups();
      notifyListeners(changed, () -> context.publishEvent(settings));
    }
    imports.choice().recordVerdict(next, false);
    applier.report.requireRestart(SpringCloud.overrides(context.getEnvironment()));
    Set<String> stale = applier.needsRestart();
    if (!stale.isEmpty() && !stale.equals(needsRestart)) {
      LOG.warn("These properties need a restart: " + String.join(", ", stale));
    }
    needsRestart = stale;
    reportRestarts(next, changed);
  }

  private void reportRestarts(Snapshot next, Set<String> changed) {
    // The library truncates a long report, so the properties of this change come first.
    Set<String> newest = new HashSet<>(changed.stream().map(RestartReport::withoutIndex).toList());
    List<String> names = new ArrayList<>(needsRestart);
    names.sort(Comparator.comparing(name -> !newest.contains(name)));
    if (config.view().rollout() == 0) {
      staleBefore = needsRestart;
    } else {
      // A rollout must not wait for the restart that an earlier change needs.
      var tried = next.changesSince(accepted).stream().map(RestartReport::withoutIndex).toList();
      names.removeIf(name -> staleBefore.contains(name) && !tried.contains(name));
    }
    config.needsRestart(names);
  }

  private void notifyListeners(Set<String> changed, Runnable publish) {
    try {
      publish.run();
    } catch (RuntimeException error) {
      LOG.error("A listener has failed at revision " + settings.revision(), error);
      if (config.view().rollout() != 0) {
        // This fails the rollout. The exception's message is left out: it may quote a secret.
        throw new IllegalArgumentException("a listener has thrown " + error.getClass().getName());
      }
      // The change is live and cannot be refused, but the remaining listeners have missed it.
      applier.report.requireRestart(changed);
    }
  }
}
