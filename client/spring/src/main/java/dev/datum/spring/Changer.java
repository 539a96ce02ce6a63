// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.function.Consumer;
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

  Changer(ConfigurableApplicationContext context, Reads reads) {
    factory = (DefaultListableBeanFactory) context.getBeanFactory();
    this.reads = reads;
    beans = new PropertiesBeans(factory, reads);
    injections = new Injections(factory, reads);
    logLevels = new LogLevels(context);
  }

  /** Checks what can be checked before there are beans. `good` may be null. */
  Settings tryAtStart(Snapshot snapshot, Snapshot good) {
    Map<String, Object> instances = new LinkedHashMap<>();
    for (String name : beans.names()) {
      if (!beans.hasFactoryMethod(name)) {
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
    Map<String, Object> instances = new LinkedHashMap<>(settings.instances);
    List<Update> updates = new ArrayList<>();
    List<String> immutable = new ArrayList<>();
    Map<String, LogLevel> levelsBefore = logLevels.read();
    Map<String, LogLevel> levels;
    try {
      levels = reads.tryOut(next, null, logLevels::read);
      injections.check(next, before, true);
      for (String name : beans.names()) {
        List<String> concerned = reads.concerning(name, changed);
        if (concerned.isEmpty()) {
          continue;
        }
        if (beans.isUpdated(name)) {
          updates.add(beans.prepare(name, next, concerned));
          instances.put(name, updates.get(updates.size() - 1).twin);
        } else if (beans.hasFactoryMethod(name)) {
          checkWithoutItsMethod(name, next, before);
        } else {
          instances.put(name, beans.bind(name, next));
          immutable.add(name);
        }
      }
      immutable.removeIf(n -> !beans.isImmutable(n) || factory.getDependentBeans(n).length > 0);
      install(next, updates, immutable);
    } catch (RuntimeException error) {
      updates.forEach(Update::discard);
      throw Refusal.of("the change", error);
    }
    updates.forEach(Update::finish);
    logLevels.change(levelsBefore, levels);
    return new Settings(next.revision(), instances);
  }

  SortedSet<String> needsRestart() {
    return new Restarts(factory, reads, beans).find();
  }

  /** The method may set what the validation needs, so only a new failure counts. */
  private void checkWithoutItsMethod(String name, Snapshot next, Snapshot before) {
    try {
      beans.bind(name, before);
    } catch (Refusal needsItsMethod) {
      return;
    }
    beans.bind(name, next);
  }

  /** Beans with @RefreshScope can be tried only here, because they use the other beans. */
  private void install(Snapshot next, List<Update> updates, List<String> immutable) {
    Snapshot before = reads.live();
    String bean = "the refresh";
    try {
      switchTo(next, updates, Update::apply, immutable);
      for (String name : reads.births().keySet()) {
        if (factory.containsBeanDefinition(name)
            && Cloud.REFRESH_SCOPE.equals(factory.getBeanDefinition(name).getScope())) {
          bean = name;
          factory.getBean(name);
        }
      }
    } catch (RuntimeException error) {
      switchTo(before, updates, Update::undo, immutable);
      throw Refusal.of(bean, error);
    }
  }

  private void switchTo(
      Snapshot snapshot, List<Update> updates, Consumer<Update> step, List<String> immutable) {
    reads.switchTo(snapshot);
    updates.forEach(step);
    // No bean has them, so the next lookup can create them again.
    immutable.forEach(factory::destroySingleton);
    Cloud.refreshScope(factory);
  }
}
