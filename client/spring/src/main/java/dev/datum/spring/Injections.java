// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Executable;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.springframework.beans.factory.config.DependencyDescriptor;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.context.annotation.Conditional;
import org.springframework.core.MethodParameter;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.support.CronExpression;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Lets Spring resolve each @Value and cron text, and so finds what would stop a start. */
final class Injections {
  private record Place(String bean, String text, DependencyDescriptor descriptor) {}

  private final DefaultListableBeanFactory factory;
  private final Reads reads;
  private final PropertiesBeans beans;

  Injections(DefaultListableBeanFactory factory, Reads reads, PropertiesBeans beans) {
    this.factory = factory;
    this.reads = reads;
    this.beans = beans;
  }

  /**
   * Refuses only what works with `good`: a lazy bean may never have had its value. An expression
   * may use beans, so it is checked only if `hasBeans`.
   */
  void check(Snapshot trial, Snapshot good, boolean hasBeans) {
    // A change of a condition may take a bean away, together with the properties that it needs.
    boolean mayLoseBeans = hasBeans && reads.concernsTheStart(trial.changesSince(good));
    for (String bean : factory.getBeanDefinitionNames()) {
      if (!mayLoseBeans || !found(bean, () -> List.of(isConditional(bean))).contains(true)) {
        checkValues(bean, trial, good, hasBeans);
        checkSchedules(bean, trial, good);
      }
    }
  }

  private boolean isConditional(String bean) {
    Method maker = beans.definition(bean).getResolvedFactoryMethod();
    Class<?> home = maker == null ? factory.getType(bean, false) : maker.getDeclaringClass();
    return Stream.<AnnotatedElement>concat(
            Stream.ofNullable(maker),
            Stream.<Class<?>>iterate(home, Objects::nonNull, Class::getEnclosingClass))
        .anyMatch(one -> AnnotatedElementUtils.hasAnnotation(one, Conditional.class));
  }

  private void checkSchedules(String bean, Snapshot trial, Snapshot good) {
    for (String text : found(bean, () -> schedulesOf(bean))) {
      Supplier<Object> parsed =
          () -> {
            String cron = factory.resolveEmbeddedValue(text);
            return cron.isEmpty() || cron.equals(Scheduled.CRON_DISABLED)
                ? cron
                : CronExpression.parse(cron);
          };
      if (attempt(trial, parsed) instanceof RuntimeException error
          && !(attempt(good, parsed) instanceof RuntimeException)) {
        throw new Refusal("%s is no valid schedule for the bean %s".formatted(text, bean), error);
      }
    }
  }

  private List<String> schedulesOf(String bean) {
    Class<?> type = factory.getType(bean, false);
    return type == null || Code.isOfSpring(type)
        ? List.of()
        : Code.methodsOf(ClassUtils.getUserClass(type))
            .flatMap(method -> Stream.of(method.getAnnotationsByType(Scheduled.class)))
            .map(Scheduled::cron)
            .toList();
  }

  private void checkValues(String bean, Snapshot trial, Snapshot good, boolean hasBeans) {
    for (Place place : found(bean, () -> placesOf(bean))) {
      Supplier<Object> text = () -> factory.resolveEmbeddedValue(place.text);
      Supplier<Object> value = () -> factory.resolveDependency(place.descriptor, place.bean);
      if ((hasBeans || !place.text.contains("#{"))
          && !attempt(trial, text).equals(attempt(good, text))
          && attempt(trial, value) instanceof RuntimeException error
          && !(attempt(good, value) instanceof RuntimeException)) {
        String type = place.descriptor.getResolvableType().toString();
        throw new Refusal(
            attempt(trial, text) instanceof RuntimeException
                ? "%s is missing, which the bean %s needs".formatted(place.text, place.bean)
                : "%s is no valid %s for the bean %s".formatted(place.text, type, place.bean),
            error);
      }
    }
  }

  /** Returns the result, or else the exception. */
  private Object attempt(Snapshot snapshot, Supplier<Object> work) {
    try {
      return Objects.requireNonNullElse(reads.tryOut(snapshot, null, work), "");
    } catch (RuntimeException error) {
      return error;
    }
  }

  private static <T> List<T> found(String bean, Supplier<List<T>> search) {
    try {
      return search.get();
    } catch (RuntimeException | LinkageError needsMissingClasses) {
      Refresher.LOG.debug("The bean " + bean + " is not checked", needsMissingClasses);
      return List.of();
    }
  }

  private List<Place> placesOf(String bean) {
    List<Place> places = new ArrayList<>();
    for (DependencyDescriptor descriptor : descriptorsOf(bean)) {
      Object value = factory.getAutowireCandidateResolver().getSuggestedValue(descriptor);
      if (value instanceof String text) {
        places.add(new Place(bean, text, descriptor));
      }
    }
    return places;
  }

  private List<DependencyDescriptor> descriptorsOf(String bean) {
    List<DependencyDescriptor> all = new ArrayList<>();
    List<Executable> methods = new ArrayList<>();
    var definition = beans.definition(bean);
    Optional.ofNullable(definition.getResolvedFactoryMethod()).ifPresent(methods::add);
    Class<?> type = factory.getType(bean, false);
    if (type != null && !Code.isOfSpring(type)) {
      type = ClassUtils.getUserClass(type);
      ReflectionUtils.doWithFields(
          type,
          field -> all.add(new DependencyDescriptor(field, true)),
          field -> !Fields.isStatic(field));
      ReflectionUtils.doWithMethods(
          type, methods::add, method -> Code.isAnnotated(method, "Value|Autowired|Inject"));
      if (definition.getFactoryMethodName() == null) {
        methods.addAll(List.of(type.getDeclaredConstructors()));
      }
    }
    for (Executable method : methods) {
      for (int i = 0; i < method.getParameterCount(); i++) {
        all.add(new DependencyDescriptor(MethodParameter.forExecutable(method, i), true));
      }
    }
    return all;
  }
}
