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
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.beans.factory.config.ConfigurableBeanFactory;
import org.springframework.util.ReflectionUtils;

/**
 * Removes and destroys instances of beans with {@code @RefreshScope}, so that the next call creates
 * a new instance. This class works on the scope's cache by reflection, because Spring Cloud's own
 * methods wait forever for a running call, and block all other callers meanwhile.
 */
final class RefreshScopeEvictor {
  /** A long call outlasted the wait for the `busy` beans (evicted) and the `keptInUse` beans. */
  record Eviction(Map<String, Object> instances, Set<String> busy, Set<String> keptInUse) {}

  private static final long CALL_WAIT_MS = 2_000;

  private final ConfigurableBeanFactory factory;
  private final Predicate<String> hasDestroyMethod;
  // The changed properties that a running call has missed, by bean. The call may never end.
  private final Map<String, Set<String>> missed = new HashMap<>();

  RefreshScopeEvictor(ConfigurableBeanFactory factory, Predicate<String> hasDestroyMethod) {
    this.factory = factory;
    this.hasDestroyMethod = hasDestroyMethod;
  }

  void recordMissed(Set<String> busy, Map<String, Set<String>> changes) {
    busy.forEach(it -> missed.computeIfAbsent(it, b -> new HashSet<>()).addAll(changes.get(it)));
  }

  List<String> missedByRunningCalls() {
    missed.keySet().removeIf(bean -> callLockOf(bean).getReadLockCount() == 0);
    return missed.values().stream().flatMap(Set::stream).toList();
  }

  /**
   * Evicts the beans and switches the snapshot. An instance with a destroy method is destroyed
   * before the switch and before its dependencies, so that the instance can still flush its
   * buffers. Its callers wait meanwhile, so that no call creates an instance with the old values.
   *
   * @param changes the beans, each before its dependencies, with their changed properties
   * @param mayKeep whether a busy instance with a destroy method stays in use, or is destroyed
   */
  Eviction evict(Map<String, Set<String>> changes, boolean mayKeep, Runnable switchSnapshot) {
    Eviction eviction = new Eviction(new HashMap<>(), new HashSet<>(), new HashSet<>());
    List<Lock> heldLocks = new ArrayList<>();
    try {
      for (String bean : changes.keySet()) {
        boolean needsDestroy = hasDestroyMethod.test(bean);
        ReentrantReadWriteLock calls = callLockOf(bean);
        if (calls == null) {
          continue;
        }
        Lock lock = calls.writeLock();
        if (!tryLock(lock)) {
          (needsDestroy && mayKeep ? eviction.keptInUse : eviction.busy).add(bean);
        } else if (needsDestroy) {
          heldLocks.add(lock);
          destroyAndWait(removeInstance(bean), heldLocks);
        } else {
          lock.unlock();
        }
      }
      switchSnapshot.run();
      // Evict the rest, and any instance that a call has created meanwhile with the old values.
      List<String> dependenciesFirst = new ArrayList<>(changes.keySet());
      Collections.reverse(dependenciesFirst);
      dependenciesFirst.removeAll(eviction.keptInUse);
      dependenciesFirst.forEach(bean -> eviction.instances.put(bean, removeInstance(bean)));
    } finally {
      heldLocks.forEach(Lock::unlock);
    }
    eviction.instances.values().forEach(RefreshScopeEvictor::destroy);
    return eviction;
  }

  /** Releases the locks if the destroy method is slow: it may wait for threads that they block. */
  private static void destroyAndWait(Object instance, List<Lock> heldLocks) {
    CompletableFuture<Void> destroyed =
        CompletableFuture.runAsync(
            () -> destroy(instance), work -> new Thread(work, "datum-destroy").start());
    destroyed.copy().completeOnTimeout(null, CALL_WAIT_MS, TimeUnit.MILLISECONDS).join();
    if (!destroyed.isDone()) {
      heldLocks.forEach(Lock::unlock);
      heldLocks.clear();
    }
    destroyed.join();
  }

  /** Puts the old instance back if a rollback cannot create one, as when a database is down. */
  void restore(String bean, Eviction eviction) {
    Object old = eviction.instances.get(bean);
    if (old != null && !hasDestroyMethod.test(bean)) {
      removeInstance(bean);
      call(cache(), "put", bean, old);
    }
  }

  private Object removeInstance(String bean) {
    // The actuator reports DOWN as long as the scope remembers a failed creation.
    ((Map<?, ?>) call(scope(), "getErrors")).remove(bean);
    return call(cache(), "remove", bean);
  }

  /** Each call of the bean holds this lock for reading. Returns null before the first instance. */
  private ReentrantReadWriteLock callLockOf(String bean) {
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
    return new DirectFieldAccessor(scope()).getPropertyValue("cache");
  }

  private Object scope() {
    return factory.getRegisteredScope(SpringCloud.REFRESH_SCOPE);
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
