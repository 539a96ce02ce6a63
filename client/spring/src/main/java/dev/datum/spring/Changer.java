// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.PropertiesBeans.Trial;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.boot.logging.LogLevel;
import org.springframework.context.ConfigurableApplicationContext;

/** Takes a running application from one snapshot to the next, or leaves it as it was. */
final class Changer {
  final PropertiesBeans beans;
  private final DefaultListableBeanFactory factory;
  private final Reads reads;
  private final Injections injections;
  private final LogLevels logLevels;
  private final Restarts restarts;

  Changer(ConfigurableApplicationContext context, Reads reads) {
    factory = (DefaultListableBeanFactory) context.getBeanFactory();
    this.reads = reads;
    beans = new PropertiesBeans(factory, reads);
    restarts = new Restarts(factory, reads, beans);
    injections = new Injections(factory, reads, beans);
    logLevels = new LogLevels(context);
  }

  /** Checks what can be checked before there are beans. `good` may be null. */
  Settings tryAtStart(Snapshot snapshot, Snapshot good) {
    Map<String, Object> instances = new LinkedHashMap<>();
    for (String name : beans.names()) {
      if (beans.definition(name).getFactoryMethodName() == null) {
        instances.put(name, beans.bind(name, snapshot));
      }
    }
    if (good != null) {
      injections.check(snapshot, good, false);
    }
    return new Settings(snapshot.revision(), instances);
  }

  /** Returns the new settings, or throws a {@link Refusal}. */
  Settings change(Settings settings, Snapshot next) {
    Snapshot before = reads.live();
    Set<String> changed = next.changesSince(before);
    List<String> concerned =
        beans.names().stream().filter(n -> !reads.concerningAtAll(n, changed).isEmpty()).toList();
    Map<String, Trial> trials = new LinkedHashMap<>();
    Map<String, LogLevel> levelsBefore = logLevels.read();
    Map<String, LogLevel> levels;
    try {
      levels = reads.tryOut(next, null, logLevels::read);
      injections.check(next, before, true);
      concerned.forEach(name -> trials.put(name, beans.tryOut(name, next)));
      install(next, trials);
    } catch (RuntimeException error) {
      // A setter may have given a refused value to any other class. This gives it the old one.
      concerned.forEach(name -> quietly(() -> beans.bind(name, before)));
      throw Refusal.of("the change", error);
    }
    Map<String, Object> instances = new LinkedHashMap<>(settings.instances);
    trials.forEach(
        (name, trial) -> {
          instances.put(name, trial.instance());
          if (trial.isComplete()) {
            restarts.noteUpdate(name, before, next);
          }
        });
    logLevels.change(levelsBefore, levels);
    return new Settings(next.revision(), instances);
  }

  SortedSet<String> needsRestart() {
    SortedSet<String> stale = restarts.find();
    stale.addAll(logLevels.unknown());
    return stale;
  }

  /** Beans with @RefreshScope can be tried only here, because they use the other beans. */
  private void install(Snapshot next, Map<String, Trial> trials) {
    Snapshot before = reads.live();
    List<String> scoped = new ArrayList<>(Cloud.scopedBeans(factory));
    scoped.retainAll(reads.births().keySet());
    String bean = "the refresh";
    try {
      switchTo(next, trials, Update::apply);
      for (String name : scoped) {
        bean = name;
        factory.getBean(name);
      }
    } catch (RuntimeException error) {
      switchTo(before, trials, Update::undo);
      scoped.forEach(name -> quietly(() -> factory.getBean(name)));
      throw Refusal.of(bean, error);
    }
  }

  private void switchTo(Snapshot snapshot, Map<String, Trial> trials, Consumer<Update> step) {
    reads.switchTo(snapshot);
    trials.forEach(
        (name, trial) -> {
          if (trial.update() != null) {
            step.accept(trial.update());
          } else if (beans.isImmutable(name) && !isHeld(name)) {
            // The next lookup creates it again, and Spring does not always tell of that.
            factory.destroySingleton(name);
            reads.births().put(name, snapshot);
          }
        });
    Cloud.refreshScope(factory);
  }

  /** Spring knows of injections, but not of what a bean has looked up and kept. */
  private boolean isHeld(String name) {
    Object bean = factory.getSingleton(name);
    return bean != null
        && (factory.getDependentBeans(name).length > 0
            || Stream.of(factory.getSingletonNames())
                .map(beans::target)
                .anyMatch(other -> other != null && other != bean && Fields.holds(other, bean)));
  }

  private static void quietly(Runnable work) {
    try {
      work.run();
    } catch (RuntimeException error) {
      Refresher.LOG.debug("A bean also fails with the earlier properties", error);
    }
  }
}
