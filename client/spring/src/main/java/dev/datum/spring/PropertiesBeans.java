// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.beans.PropertyDescriptor;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.annotation.BeanFactoryAnnotationUtils;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.ConfigurationPropertiesBinding;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.AbstractBindHandler;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.BindMethod;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.PropertySourcesPlaceholdersResolver;
import org.springframework.boot.context.properties.bind.handler.IgnoreErrorsBindHandler;
import org.springframework.boot.context.properties.bind.handler.IgnoreTopLevelConverterNotFoundBindHandler;
import org.springframework.boot.context.properties.bind.handler.NoUnboundElementsBindHandler;
import org.springframework.boot.context.properties.bind.validation.BindValidationException;
import org.springframework.boot.context.properties.bind.validation.ValidationBindHandler;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName.Form;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.UnboundElementsSourceFilter;
import org.springframework.boot.convert.ApplicationConversionService;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.convert.ConversionFailedException;
import org.springframework.core.convert.converter.Converter;
import org.springframework.core.convert.converter.GenericConverter;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.format.Formatter;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;
import org.springframework.validation.FieldError;
import org.springframework.validation.Validator;
import org.springframework.validation.annotation.Validated;
import org.springframework.validation.beanvalidation.OptionalValidatorFactoryBean;

/** Binds and validates new instances of the application's classes with @ConfigurationProperties. */
final class PropertiesBeans {
  /** `values` has what was bound, by the name of the property. */
  record Bound(Object instance, Map<ConfigurationPropertyName, Object> values) {}

  private record Declared(Class<?> type, ConfigurationProperties annotation, BindMethod method) {}

  private final ConfigurableListableBeanFactory factory;
  private final Map<String, Declared> beans = new LinkedHashMap<>();
  private final ApplicationConversionService conversion = new ApplicationConversionService();
  private Validator constraints;

  PropertiesBeans(ConfigurableListableBeanFactory factory) {
    this.factory = factory;
    for (String name : factory.getBeanNamesForAnnotation(ConfigurationProperties.class)) {
      if (factory.containsBeanDefinition(name)) {
        declare(name, factory.getBeanDefinition(name));
      }
    }
    forBinding(Converter.class).forEach(conversion::addConverter);
    forBinding(GenericConverter.class).forEach(conversion::addConverter);
    forBinding(Formatter.class).forEach(conversion::addFormatter);
  }

  /** Returns them by the names of their beans. No bean is changed. */
  Map<String, Bound> bind(MutablePropertySources sources) throws IOException {
    Binder binder =
        new Binder(
            ConfigurationPropertySources.from(sources),
            new PropertySourcesPlaceholdersResolver(sources),
            conversion,
            factory::copyRegisteredEditorsTo);
    Map<String, Bound> all = new LinkedHashMap<>();
    try {
      beans.forEach((name, bean) -> all.put(name, bind(binder, bean)));
    } catch (BindException error) {
      throw new IOException(reasonOf(error), error);
    }
    return all;
  }

  private Bound bind(Binder binder, Declared bean) {
    Bindable<Object> target = Bindable.of(ResolvableType.forClass(bean.type));
    if (bean.method == BindMethod.JAVA_BEAN) {
      target = target.withExistingValue(BeanUtils.instantiateClass(bean.type));
    }
    Map<ConfigurationPropertyName, Object> values = new HashMap<>();
    BindHandler recorder =
        new AbstractBindHandler(handlerOf(bean)) {
          @Override
          public Object onSuccess(
              ConfigurationPropertyName name, Bindable<?> part, BindContext context, Object value) {
            var property = context.getConfigurationProperty();
            if (property != null && property.getName().equals(name)) {
              // "${random.uuid}" gives another value each time, but has not changed.
              boolean isRandom = property.getValue().toString().contains("${random.");
              values.put(name, isRandom ? property.getValue() : value);
            }
            return super.onSuccess(name, part, context, value);
          }
        };
    return new Bound(binder.bindOrCreate(bean.annotation.prefix(), target, recorder), values);
  }

  /**
   * Gives a bean with setters its new values. Only properties that have changed are set, so it
   * keeps what was injected. Spring's own classes stay as they are, because it reads them once.
   */
  void update(String name, Map<ConfigurationPropertyName, Object> before, Bound after) {
    Declared declared = beans.get(name);
    Object bean = factory.getSingleton(name);
    if (bean == null || declared.method != BindMethod.JAVA_BEAN || isOfSpring(declared.type)) {
      return;
    }
    Object target = Objects.requireNonNullElse(AopProxyUtils.getSingletonTarget(bean), bean);
    var prefix = ConfigurationPropertyName.of(declared.annotation.prefix());
    Set<String> changed = new HashSet<>();
    Stream.concat(before.keySet().stream(), after.values.keySet().stream())
        .filter(key -> !Objects.deepEquals(before.get(key), after.values.get(key)))
        .filter(prefix::isAncestorOf)
        .map(key -> key.getElement(prefix.getNumberOfElements(), Form.UNIFORM))
        .forEach(changed::add);
    for (PropertyDescriptor property : BeanUtils.getPropertyDescriptors(declared.type)) {
      if (changed.contains(property.getName().toLowerCase(Locale.ROOT).replace("_", ""))) {
        copy(property, after.instance, target);
      }
    }
  }

  private void declare(String name, BeanDefinition definition) {
    Class<?> type = ClassUtils.getUserClass(factory.getType(name));
    var annotation = AnnotationUtils.findAnnotation(type, ConfigurationProperties.class);
    boolean isImmutable =
        definition.getAttribute(BindMethod.class.getName()) == BindMethod.VALUE_OBJECT;
    boolean needsNothing =
        Stream.of(type.getDeclaredConstructors()).anyMatch(one -> one.getParameterCount() == 0);
    if (definition.getFactoryMethodName() == null && (isImmutable || needsNothing)) {
      BindMethod method = isImmutable ? BindMethod.VALUE_OBJECT : BindMethod.JAVA_BEAN;
      beans.put(name, new Declared(type, annotation, method));
    } else if (!isOfSpring(type)) {
      Refresher.LOG.info("The bean " + name + " is not refreshed: only Spring can make one");
    }
  }

  private BindHandler handlerOf(Declared bean) {
    BindHandler handler = new IgnoreTopLevelConverterNotFoundBindHandler();
    if (bean.annotation.ignoreInvalidFields()) {
      handler = new IgnoreErrorsBindHandler(handler);
    }
    if (!bean.annotation.ignoreUnknownFields()) {
      handler = new NoUnboundElementsBindHandler(handler, new UnboundElementsSourceFilter());
    }
    List<Validator> validators = new ArrayList<>();
    String own = EnableConfigurationProperties.VALIDATOR_BEAN_NAME;
    if (factory.containsBean(own)) {
      validators.add(factory.getBean(own, Validator.class));
    }
    if (AnnotationUtils.findAnnotation(bean.type, Validated.class) != null
        && ClassUtils.isPresent("jakarta.validation.Validator", factory.getBeanClassLoader())) {
      constraints = constraints == null ? Constraints.validator() : constraints;
      validators.add(Validator.forInstanceOf(bean.type, constraints::validate));
    }
    if (Validator.class.isAssignableFrom(bean.type)) {
      validators.add(
          Validator.forInstanceOf(bean.type, (it, e) -> ((Validator) it).validate(it, e)));
    }
    return new ValidationBindHandler(handler, validators.toArray(Validator[]::new));
  }

  private <T> Collection<T> forBinding(Class<T> type) {
    String qualifier = ConfigurationPropertiesBinding.VALUE;
    return BeanFactoryAnnotationUtils.qualifiedBeansOfType(factory, type, qualifier).values();
  }

  private static void copy(PropertyDescriptor property, Object from, Object to) {
    Method getter = property.getReadMethod();
    Method setter = property.getWriteMethod();
    Field field = ReflectionUtils.findField(from.getClass(), property.getName());
    if (getter != null && setter != null) {
      ReflectionUtils.makeAccessible(getter);
      ReflectionUtils.makeAccessible(setter);
      ReflectionUtils.invokeMethod(setter, to, ReflectionUtils.invokeMethod(getter, from));
    } else if (field != null) {
      // A nested object or a list often has only a getter.
      ReflectionUtils.makeAccessible(field);
      ReflectionUtils.setField(field, to, ReflectionUtils.getField(field, from));
    } else {
      throw new IllegalStateException(
          "cannot refresh " + property.getName() + ": it needs a getter and a setter");
    }
  }

  private static boolean isOfSpring(Class<?> type) {
    return type.getName().startsWith("org.springframework.");
  }

  /** Spring's own texts quote the value, which may be a secret from another source. */
  private static String reasonOf(BindException error) {
    if (error.getCause() instanceof BindValidationException invalid) {
      return invalid.getValidationErrors().getAllErrors().stream()
          .map(
              one ->
                  one.getObjectName()
                      + (one instanceof FieldError field ? "." + field.getField() : "")
                      + ": "
                      + Objects.requireNonNullElse(one.getDefaultMessage(), one.getCode()))
          .sorted()
          .collect(Collectors.joining("; "));
    }
    if (error.getCause() instanceof ConversionFailedException) {
      return error.getName() + " is no valid " + error.getTarget().getType();
    }
    return error.getName() + ": " + NestedExceptionUtils.getMostSpecificCause(error).getMessage();
  }

  /** A class of its own, so that it is loaded only if the application has Bean Validation. */
  private static final class Constraints {
    static Validator validator() {
      OptionalValidatorFactoryBean validator = new OptionalValidatorFactoryBean();
      validator.afterPropertiesSet();
      return validator;
    }
  }
}
