// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.ScheduledAnnotationBeanPostProcessor;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;

/**
 * Blocks each {@code @Scheduled} task that is registered before {@link #close}. A recreated bean
 * would otherwise run its task at once, with values that another bean may still refuse.
 */
final class ScheduledTaskGate {
  private final CompletableFuture<Void> closed = new CompletableFuture<>();
  // The registrar and the scheduler are null if the application has not enabled scheduling.
  private final ScheduledTaskRegistrar registrar;
  private final TaskScheduler scheduler;

  ScheduledTaskGate(ConfigurableListableBeanFactory factory) {
    String[] names =
        factory.getBeanNamesForType(ScheduledAnnotationBeanPostProcessor.class, false, false);
    Object processor = names.length == 0 ? null : factory.getSingleton(names[0]);
    // Spring has no getter for the registrar.
    var fields = processor == null ? null : new DirectFieldAccessor(processor);
    registrar =
        fields == null ? null : (ScheduledTaskRegistrar) fields.getPropertyValue("registrar");
    scheduler = registrar == null ? null : registrar.getScheduler();
    if (scheduler != null) {
      registrar.setTaskScheduler((TaskScheduler) proxy(scheduler, this::schedule));
    }
  }

  void close() {
    if (scheduler != null) {
      registrar.setTaskScheduler(scheduler);
    }
    closed.complete(null);
  }

  private Object schedule(MethodInvocation call) throws Throwable {
    Object[] arguments = call.getArguments();
    AtomicReference<Object> result = new AtomicReference<>();
    if (arguments.length > 0 && arguments[0] instanceof Runnable task) {
      arguments[0] =
          proxy(
              task,
              invocation -> awaitIsCancelled(invocation, result) ? null : invocation.proceed());
    }
    result.set(call.proceed());
    return result.get();
  }

  /** Waits for close(). By then, a rollback has cancelled the tasks of the refused instances. */
  private boolean awaitIsCancelled(MethodInvocation invocation, AtomicReference<Object> scheduled) {
    if (!invocation.getMethod().getName().equals("run")) {
      return false;
    }
    closed.join();
    return scheduled.get() instanceof Future<?> future && future.isCancelled();
  }

  private static Object proxy(Object target, MethodInterceptor interceptor) {
    ProxyFactory proxies = new ProxyFactory(target);
    proxies.addAdvice(interceptor);
    return proxies.getProxy();
  }
}
