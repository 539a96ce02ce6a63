// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Predicate;
import org.springframework.beans.factory.config.ConfigurableBeanFactory;
import org.springframework.util.ReflectionUtils;

/**
 * Ends the instances of beans with @RefreshScope, so that the next use creates new ones. Spring
 * Cloud's own methods wait without end for a call of the bean, and hold up all other callers.
 */
final class Renewal {
  /** The calls of the last two kinds of beans have outlasted the wait. */
  record Dropped(Map<String, Object> instances, Set<String> busy, Set<String> stayed) {}

  private static final long CALL_WAIT_MS = 2_000;

  private final ConfigurableBeanFactory factory;
  private final Predicate<String> hasEnd;
  // The properties that a busy bean's call lacks. It may be a worker's loop, which never ends.
  private final Map<String, Set<String>> unseen = new HashMap<>();

  Renewal(ConfigurableBeanFactory factory, Predicate<String> hasEnd) {
    this.factory = factory;
    this.hasEnd = hasEnd;
  }

  void noteUnseen(Set<String> busy, Map<String, Set<String>> changes) {
    busy.forEach(it -> unseen.computeIfAbsent(it, b -> new HashSet<>()).addAll(changes.get(it)));
  }

  List<String> unseenByCalls() {
    unseen.keySet().removeIf(bean -> callsOf(bean).getReadLockCount() == 0);
    return unseen.values().stream().flatMap(Set::stream).toList();
  }

  /**
   * An instance with an end has it before the switch, and before the beans that it uses, so that it
   * can still write out its buffers. Its callers wait, so that no successor comes too early.
   *
   * @param changes each bean before those that it uses, with the properties that concern it
   * @param mayStay tells whether a busy instance with an end stays in use, or is closed by force
   */
  Dropped drop(Map<String, Set<String>> changes, boolean mayStay, Runnable toSwitch) {
    Dropped dropped = new Dropped(new HashMap<>(), new HashSet<>(), new HashSet<>());
    List<Lock> held = new ArrayList<>();
    try {
      for (String bean : changes.keySet()) {
        boolean ends = hasEnd.test(bean);
        ReentrantReadWriteLock calls = callsOf(bean);
        if (calls == null) {
          continue;
        }
        Lock lock = calls.writeLock();
        if (!tryLock(lock)) {
          (ends && mayStay ? dropped.stayed : dropped.busy).add(bean);
        } else if (ends) {
          held.add(lock);
          end(takeOut(bean), held);
        } else {
          lock.unlock();
        }
      }
      toSwitch.run();
      // The others, and those that were created again. None may outlast what it uses.
      List<String> usedFirst = new ArrayList<>(changes.keySet());
      Collections.reverse(usedFirst);
      usedFirst.removeAll(dropped.stayed);
      usedFirst.forEach(bean -> dropped.instances.put(bean, takeOut(bean)));
    } finally {
      held.forEach(Lock::unlock);
    }
    dropped.instances.values().forEach(Renewal::destroy);
    return dropped;
  }

  /** An end that takes long may wait for threads that these locks hold up, as a pool's does. */
  private static void end(Object instance, List<Lock> held) {
    CompletableFuture<Void> ended =
        CompletableFuture.runAsync(
            () -> destroy(instance), work -> new Thread(work, "datum-destroy").start());
    ended.copy().completeOnTimeout(null, CALL_WAIT_MS, TimeUnit.MILLISECONDS).join();
    if (!ended.isDone()) {
      held.forEach(Lock::unlock);
      held.clear();
    }
    ended.join();
  }

  /** For a bean that cannot be created again, perhaps because its database is down. */
  void putBack(String bean, Dropped dropped) {
    Object old = dropped.instances.get(bean);
    if (old != null && !hasEnd.test(bean)) {
      takeOut(bean);
      call(cache(), "put", bean, old);
    }
  }

  private Object takeOut(String bean) {
    // The actuator says DOWN while the scope remembers a failure.
    ((Map<?, ?>) call(scope(), "getErrors")).remove(bean);
    return call(cache(), "remove", bean);
  }

  /** Each call of the bean holds the read lock. Null before the first instance. */
  private ReentrantReadWriteLock callsOf(String bean) {
    return (ReentrantReadWriteLock) call(scope(), "getLock", bean);
  }

  private static boolean tryLock(Lock lock) {
    try {
      return lock.tryLock(CALL_WAIT_MS, TimeUnit.MILLISECONDS);
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  private Object cache() {
    return Fields.valueOf(scope(), "cache");
  }

  private Object scope() {
    return factory.getRegisteredScope(Cloud.REFRESH_SCOPE);
  }

  private static void destroy(Object instance) {
    try {
      if (instance != null) {
        call(instance, "destroy");
      }
    } catch (RuntimeException error) {
      Refresher.LOG.warn("An old instance of a bean has not ended", error);
    }
  }

  private static Object call(Object target, String name, Object... arguments) {
    Method method = ReflectionUtils.findMethod(target.getClass(), name, (Class<?>[]) null);
    ReflectionUtils.makeAccessible(method);
    return ReflectionUtils.invokeMethod(method, target, arguments);
  }
}
