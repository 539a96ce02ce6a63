// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Executable;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.config.DependencyDescriptor;
import org.springframework.beans.factory.config.EmbeddedValueResolver;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.DataObjectPropertyName;
import org.springframework.boot.context.properties.bind.PropertySourcesPlaceholdersResolver;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.convert.ApplicationConversionService;
import org.springframework.core.MethodParameter;
import org.springframework.core.env.Environment;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.ScheduledAnnotationBeanPostProcessor;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;
import org.springframework.util.ResourceUtils;
import org.springframework.util.StringValueResolver;

/**
 * Resolves each {@code @Value}, schedule and placeholder with a trial's snapshot, and throws a
 * {@link Refusal} if the next start would fail. Only a failure that the accepted snapshot does not
 * have counts, because a lazy bean may never have had valid values.
 */
record InjectionChecker(
    DefaultListableBeanFactory factory, ReadTracker reads, PropertiesBeans beans) {
  /** Lets Spring parse a @Scheduled. This processor has no scheduler, so no task ever runs. */
  private static final class ScheduleParser extends ScheduledAnnotationBeanPostProcessor {
    Object parse(Scheduled schedule, StringValueResolver resolver) {
      setEmbeddedValueResolver(resolver);
      processScheduled(schedule, ClassUtils.getMethod(Runnable.class, "run"), (Runnable) () -> {});
      return this;
    }
  }

  /** A SpEL expression may refer to beans, so expressions are checked only if `hasBeans`. */
  void checkBean(String bean, Snapshot trial, Snapshot accepted, boolean hasBeans) {
    checkValues(bean, trial, accepted, hasBeans);
    checkSchedules(bean, trial, accepted);
    for (String text :
        factory.getBean("datumPlaceholders", DefinitionPlaceholders.class).of(bean)) {
      refuseNewFailure(bean, trial, accepted, () -> factory.resolveEmbeddedValue(text));
    }
  }

  /** Checks the simple properties of a bean of which a trial cannot create a second instance. */
  void checkTypes(String bean, Snapshot trial, Snapshot accepted) {
    var declared = factory.findAnnotationOnBean(bean, ConfigurationProperties.class);
    if (declared.ignoreInvalidFields()) {
      return;
    }
    for (var property :
        listOrEmpty(bean, () -> List.of(BeanUtils.getPropertyDescriptors(beans.typeOf(bean))))) {
      Class<?> type = property.getPropertyType();
      if (property.getWriteMethod() != null
          && (ClassUtils.isPrimitiveOrWrapper(type) || type.isEnum() || type == Duration.class)) {
        String dashed = DataObjectPropertyName.toDashedForm(property.getName());
        var name = ImportedProperties.relaxed(declared.prefix() + "." + dashed);
        refuseNewFailure(bean, trial, accepted, () -> binder().bind(name, Bindable.of(type)));
      }
    }
  }

  /** Includes the application's converters, so that no value that they accept is refused. */
  private Binder binder() {
    var conversions = new ApplicationConversionService();
    ApplicationConversionService.addBeans(conversions, factory);
    Environment environment = factory.getBean(Environment.class);
    return new Binder(
        ConfigurationPropertySources.get(environment),
        new PropertySourcesPlaceholdersResolver(environment),
        conversions);
  }

  /** A SpEL schedule may read other beans, so run these checks after those beans are updated. */
  List<Runnable> scheduleChecks(String bean) {
    return listOrEmpty(bean, () -> schedulesOf(bean)).stream()
        .filter(one -> one.toString().contains("#{"))
        .<Runnable>map(
            one -> () -> new ScheduleParser().parse(one, new EmbeddedValueResolver(factory)))
        .toList();
  }

  /** Checks spring.main and logging.config, which Spring Boot reads before any bean exists. */
  void checkApplication(Snapshot trial, Snapshot accepted, Set<String> changed) {
    Environment environment = factory.getBean(Environment.class);
    Supplier<Object> main =
        () ->
            Binder.get(environment)
                .bind("spring.main", Bindable.ofInstance(new SpringApplication()));
    if (changed.stream().anyMatch(name -> name.startsWith("spring.main."))) {
      refuseNewFailure("spring.main", trial, accepted, main);
    }
    Supplier<Object> log = () -> open(environment.getProperty("logging.config", ""));
    if (newFailure(trial, accepted, log) instanceof RuntimeException error) {
      throw new Refusal("the file of logging.config cannot be read", error);
    }
  }

  private static Object open(String file) {
    try {
      if (!file.isEmpty() && !file.startsWith("-D")) {
        ResourceUtils.getURL(file).openStream().close();
      }
      return file;
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  private void checkSchedules(String bean, Snapshot trial, Snapshot accepted) {
    for (Scheduled one : listOrEmpty(bean, () -> schedulesOf(bean))) {
      if (newFailure(
              trial, accepted, () -> new ScheduleParser().parse(one, factory::resolveEmbeddedValue))
          instanceof RuntimeException error) {
        String text = one.cron() + one.fixedDelayString() + one.fixedRateString();
        throw new Refusal("%s is no valid schedule for the bean %s".formatted(text, bean), error);
      }
    }
  }

  private List<Scheduled> schedulesOf(String bean) {
    Class<?> type = factory.getType(bean, false);
    return type == null || Bytecode.isSpringClass(type)
        ? List.of()
        : Bytecode.methodsOf(ClassUtils.getUserClass(type))
            .flatMap(method -> Stream.of(method.getAnnotationsByType(Scheduled.class)))
            .toList();
  }

  private void checkValues(String bean, Snapshot trial, Snapshot accepted, boolean hasBeans) {
    for (DependencyDescriptor point : listOrEmpty(bean, () -> valueInjectionsOf(bean))) {
      String expression = expressionOf(point);
      Supplier<Object> text = () -> factory.resolveEmbeddedValue(expression);
      Supplier<Object> value = () -> factory.resolveDependency(point, bean);
      if ((hasBeans || !expression.contains("#{"))
          && !attempt(trial, text).equals(attempt(accepted, text))
          && newFailure(trial, accepted, value) instanceof RuntimeException error) {
        String type = point.getResolvableType().toString();
        throw new Refusal(
            attempt(trial, text) instanceof IllegalArgumentException
                ? "%s is missing, which the bean %s needs".formatted(expression, bean)
                : "%s is no valid %s for the bean %s".formatted(expression, type, bean),
            error);
      }
    }
  }

  /** Returns the text of the @Value, or null without that annotation. */
  private String expressionOf(DependencyDescriptor point) {
    Object value = factory.getAutowireCandidateResolver().getSuggestedValue(point);
    return value instanceof String text ? text : null;
  }

  private void refuseNewFailure(
      String subject, Snapshot trial, Snapshot accepted, Supplier<Object> work) {
    if (newFailure(trial, accepted, work) instanceof RuntimeException error) {
      throw Refusal.of(subject, error);
    }
  }

  /** Returns the exception if the work fails only with `trial`, and otherwise null. */
  private Object newFailure(Snapshot trial, Snapshot accepted, Supplier<Object> work) {
    return attempt(trial, work) instanceof RuntimeException error
            && !(attempt(accepted, work) instanceof RuntimeException)
        ? error
        : null;
  }

  /** Returns the work's result with this snapshot, or the exception that the work has thrown. */
  private Object attempt(Snapshot snapshot, Supplier<Object> work) {
    try {
      return Objects.requireNonNullElse(reads.withSnapshot(snapshot, null, work), "");
    } catch (RuntimeException error) {
      return error;
    }
  }

  private static <T> List<T> listOrEmpty(String bean, Supplier<List<T>> search) {
    try {
      return search.get();
    } catch (RuntimeException | LinkageError needsMissingClasses) {
      Refresher.LOG.debug("The bean " + bean + " is not checked", needsMissingClasses);
      return List.of();
    }
  }

  private List<DependencyDescriptor> valueInjectionsOf(String bean) {
    List<DependencyDescriptor> all = new ArrayList<>();
    List<Executable> methods = new ArrayList<>();
    var definition = beans.definition(bean);
    Optional.ofNullable(definition.getResolvedFactoryMethod()).ifPresent(methods::add);
    Class<?> type = factory.getType(bean, false);
    if (type != null && !Bytecode.isSpringClass(type)) {
      type = ClassUtils.getUserClass(type);
      ReflectionUtils.doWithFields(
          type,
          field -> all.add(new DependencyDescriptor(field, true)),
          field -> !FieldValues.isStatic(field));
      ReflectionUtils.doWithMethods(
          type, methods::add, method -> Bytecode.isAnnotated(method, "Value|Autowired|Inject"));
      if (definition.getFactoryMethodName() == null) {
        methods.addAll(List.of(type.getDeclaredConstructors()));
      }
    }
    for (Executable method : methods) {
      for (int i = 0; i < method.getParameterCount(); i++) {
        all.add(new DependencyDescriptor(MethodParameter.forExecutable(method, i), true));
      }
    }
    all.removeIf(point -> expressionOf(point) == null);
    return all;
  }
}
