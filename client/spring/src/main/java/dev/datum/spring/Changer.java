// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.PropertiesBeans.Trial;
import dev.datum.spring.Renewal.Dropped;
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

/** Takes a running application from one snapshot to the next, or leaves it as it was. */
final class Changer {
  private record Probe(String bean, Runnable work) {}

  final PropertiesBeans beans;
  final Restarts restarts;
  private final DefaultListableBeanFactory factory;
  private final ConfigurableApplicationContext context;
  private final Reads reads;
  private final Conditions conditions;
  private final Injections injections;
  private final LogLevels logLevels;
  private final Scoped scoped;
  private final Renewal renewal;
  // A bean whose condition is turned off stays at the snapshot before that change.
  private final Map<String, Snapshot> leftAt = new HashMap<>();
  private Snapshot atStart;

  Changer(ConfigurableApplicationContext context, Reads reads) {
    factory = (DefaultListableBeanFactory) context.getBeanFactory();
    this.context = context;
    this.reads = reads;
    conditions = new Conditions(context, reads);
    beans = new PropertiesBeans(factory, reads);
    restarts = new Restarts(factory, reads, beans);
    injections = new Injections(factory, reads, beans);
    scoped = new Scoped(factory, reads, beans);
    renewal = new Renewal(factory, scoped::hasEnd);
    logLevels = new LogLevels(context);
  }

  /**
   * Goes to the alternative if a start would fail only with the live snapshot. If both have a
   * fault, Spring reports it. `choice` is null without imports.
   */
  Settings start(Choice choice) {
    Snapshot other = choice == null ? null : choice.alternative;
    Snapshot first = reads.live();
    Refusal refusal = other == null ? null : refusalAtStart(first, other);
    if (refusal != null && refusalAtStart(other, first) == null) {
      String reason = "revision " + first.revision() + " is refused: " + reasonOf(refusal, first);
      // The application would run with one half of each.
      if (reads.concernsTheStart(other.changesSince(first))) {
        choice.noteVerdict(first, true);
        throw new IllegalStateException(
            reason + ". It has chosen the beans, so the next start uses " + other.revision());
      }
      Refresher.LOG.warn(reason + ". The start uses " + other.revision());
      logLevels.change(levelsOf(first), levelsOf(other));
      reads.switchTo(other);
    }
    atStart = reads.live();
    Map<String, Object> instances = new LinkedHashMap<>();
    madeByConstructors().forEach(n -> quietly(() -> instances.put(n, beans.bind(n, reads.live()))));
    return new Settings(reads.live().revision(), instances);
  }

  String reasonOf(Refusal refusal, Snapshot refused) {
    var secrets = reads.tryOut(refused, null, () -> new Secrets(context.getEnvironment(), refused));
    return refusal.reason(secrets::mask);
  }

  /**
   * Throws a {@link Refusal}. `show` gets the settings whenever the live snapshot changes. No bean
   * can refuse the return from a rollout, although a lazy one may depend on its values by then.
   */
  void change(Settings settings, Snapshot next, boolean returns, Consumer<Settings> show) {
    Snapshot before = reads.live();
    Set<String> lost = conditions.lostWith(next);
    Set<String> changed = next.changesSince(before);
    Set<String> concerned = new LinkedHashSet<>(beans.concernedBy(changed));
    beans.names().stream().filter(leftAt::containsKey).forEach(concerned::add);
    concerned.removeAll(lost);
    Function<String, Snapshot> from = name -> leftAt.getOrDefault(name, before);
    Map<String, Trial> trials = new LinkedHashMap<>();
    final Map<String, LogLevel> levelsBefore = levelsOf(before);
    Consumer<Runnable> check = returns ? work -> orRestart(changed, work) : Runnable::run;
    Map<String, LogLevel> levels;
    try {
      var environment = context.getEnvironment();
      next.plain.putAll(reads.tryOut(next, null, () -> Ciphers.decrypt(environment, next)));
      levels = levelsOf(next);
      check.accept(() -> injections.checkApplication(next, before, changed));
      for (String bean : allExcept(lost).toList()) {
        check.accept(() -> injections.check(bean, next, from.apply(bean), true));
      }
      for (String name : concerned) {
        check.accept(() -> trials.put(name, beans.tryOut(name, from.apply(name), next)));
      }
      trials.keySet().stream()
          .filter(name -> !trials.get(name).isBound())
          .forEach(name -> check.accept(() -> injections.checkTypes(name, next, from.apply(name))));
      Map<String, Object> instances = new LinkedHashMap<>(settings.instances);
      trials.forEach((name, trial) -> instances.put(name, trial.instance()));
      Settings changedSettings = new Settings(next.revision(), instances);
      Consumer<Boolean> showNew = it -> show.accept(it ? changedSettings : settings);
      install(next, changed, trials, lost, check, showNew);
      bindSharedDefaults(concerned, changed, changedSettings, show);
    } catch (RuntimeException error) {
      // A setter may have given a refused value to any other class. This gives it the old one.
      concerned.forEach(name -> quietly(() -> beans.bind(name, from.apply(name))));
      throw Refusal.of("the change", error);
    }
    trials.forEach(
        (name, trial) -> {
          if (trial.isComplete()) {
            restarts.noteUpdate(name, from.apply(name), next);
          }
        });
    leftAt.keySet().retainAll(lost);
    lost.forEach(bean -> leftAt.putIfAbsent(bean, before));
    logLevels.change(levelsBefore, levels);
  }

  /** Such a class has no trial, so the settings get it only when the change is accepted. */
  private void bindSharedDefaults(
      Set<String> concerned, Set<String> changed, Settings settings, Consumer<Settings> show) {
    Map<String, Object> instances = new LinkedHashMap<>(settings.instances);
    for (String name : concerned) {
      if (instances.get(name) != null
          && !beans.isImmutable(name)
          && beans.recipeOf(name).sharesDefaults) {
        quietly(() -> instances.put(name, beans.bindWithSetters(name, reads.live())));
        restarts.keepForGood(reads.concerningBinding(name, changed));
        show.accept(new Settings(settings.revision(), new LinkedHashMap<>(instances)));
      }
    }
  }

  void restoreLogGroups() {
    logLevels.restoreGroups(levelsOf(reads.live()));
  }

  SortedSet<String> needsRestart() {
    SortedSet<String> stale = restarts.find(scoped.lasting(), atStart);
    stale.addAll(logLevels.unknown());
    stale.addAll(renewal.unseenByCalls());
    return stale;
  }

  /** Checks what can be checked before there are beans. */
  private Refusal refusalAtStart(Snapshot trial, Snapshot good) {
    try {
      madeByConstructors().forEach(name -> beans.bindIfPossible(name, trial, good));
      allExcept(Set.of()).forEach(bean -> injections.check(bean, trial, good, false));
      return null;
    } catch (Refusal refusal) {
      return refusal;
    }
  }

  private Stream<String> allExcept(Set<String> lost) {
    return Stream.of(factory.getBeanDefinitionNames()).filter(bean -> !lost.contains(bean));
  }

  private Stream<String> madeByConstructors() {
    return beans.names().stream().filter(n -> beans.definition(n).getFactoryMethodName() == null);
  }

  private Map<String, LogLevel> levelsOf(Snapshot snapshot) {
    return reads.tryOut(snapshot, null, logLevels::read);
  }

  /** Beans with @RefreshScope can be tried only here, because they use the other beans. */
  private void install(
      Snapshot next,
      Set<String> changed,
      Map<String, Trial> trials,
      Set<String> lost,
      Consumer<Runnable> check,
      Consumer<Boolean> showNew) {
    final Snapshot before = reads.live();
    List<Probe> probes = probesExcept(lost);
    Set<String> unseen = new HashSet<>(changed);
    leftAt.values().stream().distinct().forEach(old -> unseen.addAll(next.changesSince(old)));
    Map<String, Set<String>> changes = scoped.renewedBy(unseen, lost);
    Set<String> renewed = changes.keySet();
    String bean = "the refresh";
    Dropped old = new Dropped(Map.of(), Set.of(), Set.of());
    Jobs held = new Jobs(factory);
    try {
      Runnable forward =
          () -> {
            switchTo(next, trials, Update::apply, renewed);
            showNew.accept(true);
          };
      old = renewal.drop(changes, true, forward);
      for (Probe probe : probes) {
        bean = probe.bean;
        check.accept(probe.work);
      }
      // Its listeners may act on the values, so they come after all beans that can refuse.
      bean = "the refresh";
      check.accept(() -> Cloud.announceRefresh(context));
      renewal.noteUnseen(old.busy(), changes);
      scoped.keepForGood(old.stayed());
    } catch (RuntimeException error) {
      changes.keySet().removeAll(old.stayed());
      Runnable back =
          () -> {
            switchTo(before, trials, Update::undo, renewed);
            showNew.accept(false);
          };
      takeBack(changed, changes, old, probes, back);
      throw Refusal.of(bean, error);
    } finally {
      held.close();
    }
  }

  private List<Probe> probesExcept(Set<String> lost) {
    List<Probe> probes = new ArrayList<>();
    Cloud.scopedBeans(factory).forEach(it -> probes.add(new Probe(it, () -> factory.getBean(it))));
    allExcept(lost)
        .forEach(it -> injections.expressionsOf(it).forEach(w -> probes.add(new Probe(it, w))));
    // This also creates the lazy ones. What fails already is no fault of the change.
    probes.removeIf(probe -> !quietly(probe.work));
    return probes;
  }

  private void takeBack(
      Set<String> changed,
      Map<String, Set<String>> changes,
      Dropped old,
      List<Probe> probes,
      Runnable back) {
    Set<String> busy = renewal.drop(changes, false, back).busy();
    // The calls that were busy before the trial have the right values.
    busy.removeAll(old.busy());
    renewal.noteUnseen(busy, changes);
    for (Probe probe : probes) {
      if (!quietly(probe.work) && !Callbacks.hasJob(beans.typeOf(probe.bean))) {
        renewal.putBack(probe.bean, old);
      }
    }
    orRestart(changed, () -> Cloud.announceRefresh(context));
    restarts.noteRefusal(changes);
  }

  /** For work that must not change the verdict. A search that fails proves nothing. */
  private void orRestart(Set<String> changed, Runnable work) {
    try {
      work.run();
    } catch (RuntimeException | LinkageError error) {
      Refresher.LOG.debug("A bean or a listener has failed with the earlier values", error);
      restarts.keepForGood(changed);
    }
  }

  private void switchTo(
      Snapshot snapshot, Map<String, Trial> trials, Consumer<Update> step, Set<String> renewed) {
    reads.switchTo(snapshot);
    trials.forEach(
        (name, trial) -> {
          if (trial.update() != null) {
            step.accept(trial.update());
          } else if (beans.isImmutable(name) && !isHeld(name, renewed)) {
            // The next lookup creates it again, and Spring does not always tell of that.
            factory.destroySingleton(name);
            reads.births().put(name, snapshot);
          }
        });
  }

  /** Spring knows of injections, but not of what a bean has looked up and kept. */
  private boolean isHeld(String name, Set<String> renewed) {
    Predicate<String> letsGo =
        user -> renewed.contains(user) && factory.getDependentBeans(user).length == 0;
    Object bean = factory.getSingleton(name);
    return bean != null
        && (!Stream.of(factory.getDependentBeans(name)).allMatch(letsGo)
            || Stream.of(factory.getSingletonNames())
                .map(beans::target)
                .anyMatch(other -> other != null && other != bean && Fields.holds(other, bean)));
  }

  private static boolean quietly(Runnable work) {
    try {
      work.run();
      return true;
    } catch (RuntimeException error) {
      Refresher.LOG.debug("A bean fails with the live properties", error);
      return false;
    }
  }
}
