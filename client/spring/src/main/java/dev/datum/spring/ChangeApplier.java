// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.PropertiesBeans.TrialResult;
import dev.datum.spring.RefreshScopeEvictor.Eviction;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.boot.logging.LogLevel;
import org.springframework.context.ConfigurableApplicationContext;

/**
 * Applies a new snapshot to the running application, or refuses the snapshot and changes nothing. A
 * trial comes first: Spring binds and checks the new values on one thread, while all other threads
 * see the old values. Then the snapshot goes live, the properties beans are updated, and the beans
 * with {@code @RefreshScope} are recreated. If one of these beans fails, the change is rolled back.
 */
final class ChangeApplier {
  private record BeanCheck(String bean, Runnable work) {}

  final PropertiesBeans beans;
  final RestartReport report;
  private final DefaultListableBeanFactory factory;
  private final ConfigurableApplicationContext context;
  private final ReadTracker reads;
  private final ConditionChecker conditions;
  private final InjectionChecker injections;
  private final LogLevels logLevels;
  private final RefreshScopeSelector selector;
  private final RefreshScopeEvictor evictor;
  // For each bean whose condition no longer matches, the last snapshot that the bean has got.
  private final Map<String, Snapshot> lastEnabled = new HashMap<>();
  private Snapshot atStart;

  ChangeApplier(ConfigurableApplicationContext context, ReadTracker reads) {
    factory = (DefaultListableBeanFactory) context.getBeanFactory();
    this.context = context;
    this.reads = reads;
    conditions = new ConditionChecker(context, reads, reads.live());
    beans = new PropertiesBeans(factory, reads);
    report = new RestartReport(factory, reads, beans);
    injections = new InjectionChecker(factory, reads, beans);
    selector = new RefreshScopeSelector(factory, reads, beans);
    evictor = new RefreshScopeEvictor(factory, selector::hasDestroyMethod);
    logLevels = new LogLevels(context);
  }

  /**
   * Returns the first settings. Switches to the choice's alternative if only the live snapshot
   * would fail the start. `choice` is null if the application imports nothing from Datum.
   */
  Settings start(StartupChoice choice) {
    Snapshot other = choice == null ? null : choice.alternative;
    Snapshot first = reads.live();
    Refusal refusal = other == null ? null : refusalAtStart(first, other);
    if (refusal != null && refusalAtStart(other, first) == null) {
      String reason = "revision " + first.revision() + " is refused: " + reasonOf(refusal, first);
      // A condition may have read the refused values, so a switch would mix both snapshots.
      if (reads.isAnyReadByStart(other.changesSince(first))) {
        choice.recordVerdict(first, true);
        throw new IllegalStateException(
            reason + ". It has chosen the beans, so the next start uses " + other.revision());
      }
      Refresher.LOG.warn(reason + ". The start uses " + other.revision());
      logLevels.change(levelsOf(first), levelsOf(other));
      reads.switchTo(other);
    }
    checkSecrets(reads.live(), Set.of());
    atStart = reads.live();
    Map<String, Object> instances = new LinkedHashMap<>();
    constructedBeans().forEach(n -> tryRun(() -> instances.put(n, beans.bind(n, reads.live()))));
    return new Settings(reads.live().revision(), instances);
  }

  String reasonOf(Refusal refusal, Snapshot refused) {
    var environment = context.getEnvironment();
    var secrets = reads.withSnapshot(refused, null, () -> new SecretMasker(environment, refused));
    return refusal.reason(secrets::mask);
  }

  /**
   * Applies `next`, or throws a {@link Refusal}. `publish` gets the settings whenever the live
   * snapshot changes. With `isRevert`, the application returns to accepted values, as after a
   * rollout. A failed check then only requires a restart, so that no bean can block the return.
   */
  void change(Settings settings, Snapshot next, boolean isRevert, Consumer<Settings> publish) {
    Snapshot before = reads.live();
    Set<String> disabled = conditions.disabledBy(next);
    Set<String> changed = next.changesSince(before);
    Set<String> affected = new LinkedHashSet<>(beans.affectedBy(changed));
    beans.names().stream().filter(lastEnabled::containsKey).forEach(affected::add);
    affected.removeAll(disabled);
    Function<String, Snapshot> from = name -> lastEnabled.getOrDefault(name, before);
    Map<String, TrialResult> trials = new LinkedHashMap<>();
    final Map<String, LogLevel> levelsBefore = levelsOf(before);
    Consumer<Runnable> runCheck =
        isRevert ? work -> runOrRequireRestart(changed, work) : Runnable::run;
    Map<String, LogLevel> levels;
    try {
      var environment = context.getEnvironment();
      next.decrypted.putAll(
          reads.withSnapshot(next, null, () -> CipherValues.decrypt(environment, next)));
      levels = levelsOf(next);
      runCheck.accept(() -> checkSecrets(next, changed));
      runCheck.accept(() -> injections.checkApplication(next, before, changed));
      for (String bean : allExcept(disabled).toList()) {
        runCheck.accept(() -> injections.checkBean(bean, next, from.apply(bean), true));
      }
      for (String name : affected) {
        runCheck.accept(() -> trials.put(name, beans.runTrial(name, from.apply(name), next)));
      }
      for (String name : trials.keySet()) {
        if (!trials.get(name).isBound()) {
          runCheck.accept(() -> injections.checkTypes(name, next, from.apply(name)));
        }
      }
      Map<String, Object> instances = new LinkedHashMap<>(settings.instances);
      trials.forEach((name, trial) -> instances.put(name, trial.instance()));
      Settings changedSettings = new Settings(next.revision(), instances);
      Consumer<Boolean> publishNew = it -> publish.accept(it ? changedSettings : settings);
      install(next, changed, trials, disabled, runCheck, publishNew);
      bindSharedDefaults(affected, changed, changedSettings, publish);
    } catch (RuntimeException error) {
      // A setter may have stored a refused value elsewhere. Binding the old values overwrites it.
      affected.forEach(name -> tryRun(() -> beans.bind(name, from.apply(name))));
      throw Refusal.of("the change", error);
    }
    trials.forEach(
        (name, trial) -> {
          if (trial.isComplete()) {
            report.recordUpdate(name, from.apply(name), next);
          }
        });
    lastEnabled.keySet().retainAll(disabled);
    disabled.forEach(bean -> lastEnabled.putIfAbsent(bean, before));
    logLevels.change(levelsBefore, levels);
  }

  /** Binds the classes with a static default object. A trial would have changed that object. */
  private void bindSharedDefaults(
      Set<String> affected, Set<String> changed, Settings settings, Consumer<Settings> publish) {
    Map<String, Object> instances = new LinkedHashMap<>(settings.instances);
    for (String name : affected) {
      if (instances.get(name) != null
          && !beans.isImmutable(name)
          && beans.analysisOf(name).sharesDefaults) {
        tryRun(() -> instances.put(name, beans.bindWithSetters(name, reads.live())));
        report.requireRestart(reads.readByBinding(name, changed));
        publish.accept(new Settings(settings.revision(), new LinkedHashMap<>(instances)));
      }
    }
  }

  void restoreLogGroups() {
    logLevels.restoreGroups(levelsOf(reads.live()));
  }

  SortedSet<String> needsRestart() {
    SortedSet<String> stale = report.find(selector.excluded, atStart);
    stale.addAll(logLevels.unrestorable());
    stale.addAll(evictor.missedByRunningCalls());
    return stale;
  }

  /** Runs the checks that need no beans. Returns null if `trial` passes the checks. */
  private Refusal refusalAtStart(Snapshot trial, Snapshot accepted) {
    try {
      checkSecrets(trial, Set.of());
      constructedBeans().forEach(name -> beans.bindIfPossible(name, trial, accepted));
      allExcept(Set.of()).forEach(bean -> injections.checkBean(bean, trial, accepted, false));
      return null;
    } catch (Refusal refusal) {
      return refusal;
    }
  }

  /** The binder would take such a text for the password. Spring's other readers fail. */
  private void checkSecrets(Snapshot snapshot, Set<String> changed) {
    var environment = context.getEnvironment();
    Map<String, String> flaws =
        reads.withSnapshot(
            snapshot, null, () -> SealedProperties.flawsOf(environment, snapshot, changed));
    flaws.forEach(
        (name, flaw) -> {
          if (!beans.affectedBy(Set.of(name)).isEmpty()) {
            throw new Refusal(name + " " + flaw, null);
          }
        });
  }

  private Stream<String> allExcept(Set<String> disabled) {
    return Stream.of(factory.getBeanDefinitionNames()).filter(bean -> !disabled.contains(bean));
  }

  /** Returns the properties beans without a @Bean method. Only these beans are in Settings. */
  private Stream<String> constructedBeans() {
    return beans.names().stream().filter(n -> beans.definition(n).getFactoryMethodName() == null);
  }

  private Map<String, LogLevel> levelsOf(Snapshot snapshot) {
    return reads.withSnapshot(snapshot, null, logLevels::read);
  }

  /** Makes `next` live. Beans with @RefreshScope use the live beans, so they have no trial. */
  private void install(
      Snapshot next,
      Set<String> changed,
      Map<String, TrialResult> trials,
      Set<String> disabled,
      Consumer<Runnable> runCheck,
      Consumer<Boolean> publishNew) {
    final Snapshot before = reads.live();
    List<BeanCheck> checks = checksExcept(disabled);
    Set<String> missed = new HashSet<>(changed);
    lastEnabled.values().stream().distinct().forEach(old -> missed.addAll(next.changesSince(old)));
    Map<String, Set<String>> changes = selector.recreatedBy(missed, disabled);
    Set<String> recreated = changes.keySet();
    String bean = "the refresh";
    Eviction old = new Eviction(Map.of(), Set.of(), Set.of());
    ScheduledTaskGate taskGate = new ScheduledTaskGate(factory);
    try {
      Runnable forward =
          () -> {
            switchTo(next, trials, BeanUpdate::apply, recreated);
            publishNew.accept(true);
          };
      old = evictor.evict(changes, true, forward);
      for (BeanCheck check : checks) {
        bean = check.bean;
        runCheck.accept(check.work);
      }
      // The event's listeners may act on the values, so all beans that can refuse come first.
      bean = "the refresh";
      runCheck.accept(() -> SpringCloud.publishRefresh(context));
      evictor.recordMissed(old.busy(), changes);
      selector.excludeUntilRestart(old.keptInUse());
    } catch (RuntimeException error) {
      changes.keySet().removeAll(old.keptInUse());
      Runnable back =
          () -> {
            switchTo(before, trials, BeanUpdate::undo, recreated);
            publishNew.accept(false);
          };
      rollBack(changed, changes, old, checks, back);
      throw Refusal.of(bean, error);
    } finally {
      taskGate.close();
    }
  }

  /** Returns the checks that need the new values live: creating scoped beans, SpEL schedules. */
  private List<BeanCheck> checksExcept(Set<String> disabled) {
    List<BeanCheck> checks = new ArrayList<>();
    SpringCloud.scopedBeans(factory)
        .forEach(it -> checks.add(new BeanCheck(it, () -> factory.getBean(it))));
    for (String bean : allExcept(disabled).toList()) {
      injections.scheduleChecks(bean).forEach(work -> checks.add(new BeanCheck(bean, work)));
    }
    // A check that fails with the old values must not refuse the change. This creates lazy beans.
    checks.removeIf(check -> !tryRun(check.work));
    return checks;
  }

  private void rollBack(
      Set<String> changed,
      Map<String, Set<String>> changes,
      Eviction old,
      List<BeanCheck> checks,
      Runnable back) {
    Set<String> busy = evictor.evict(changes, false, back).busy();
    // A call that began before the change has the old values, which are now right again.
    busy.removeAll(old.busy());
    evictor.recordMissed(busy, changes);
    for (BeanCheck check : checks) {
      if (!tryRun(check.work) && !BeanCallbacks.hasScheduledMethod(beans.typeOf(check.bean))) {
        evictor.restore(check.bean, old);
      }
    }
    runOrRequireRestart(changed, () -> SpringCloud.publishRefresh(context));
    report.recordRefusal(changes);
  }

  /** Runs work that must not refuse the change. A failure requires a restart instead. */
  private void runOrRequireRestart(Set<String> changed, Runnable work) {
    try {
      work.run();
    } catch (RuntimeException | LinkageError error) {
      Refresher.LOG.debug("A bean or a listener has failed with the earlier values", error);
      report.requireRestart(changed);
    }
  }

  private void switchTo(
      Snapshot snapshot,
      Map<String, TrialResult> trials,
      Consumer<BeanUpdate> step,
      Set<String> recreated) {
    reads.switchTo(snapshot);
    trials.forEach(
        (name, trial) -> {
          if (trial.update() != null) {
            step.accept(trial.update());
          } else if (beans.isImmutable(name) && !isReferenced(name, recreated)) {
            // The next lookup recreates the bean, but Spring does not always announce that
            // creation.
            factory.destroySingleton(name);
            reads.createdWith.put(name, snapshot);
          }
        });
  }

  /** True if another bean keeps this bean, by injection or in a field after a lookup. */
  private boolean isReferenced(String name, Set<String> recreated) {
    Predicate<String> isRecreated =
        user -> recreated.contains(user) && factory.getDependentBeans(user).length == 0;
    Object bean = factory.getSingleton(name);
    return bean != null
        && (!Stream.of(factory.getDependentBeans(name)).allMatch(isRecreated)
            || Stream.of(factory.getSingletonNames())
                .map(beans::target)
                .anyMatch(
                    other -> other != null && other != bean && FieldValues.holds(other, bean)));
  }

  private static boolean tryRun(Runnable work) {
    try {
      work.run();
      return true;
    } catch (RuntimeException error) {
      Refresher.LOG.debug("A bean fails with the live properties", error);
      return false;
    }
  }
}
