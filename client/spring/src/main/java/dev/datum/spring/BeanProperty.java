// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Bytecode.MemberUse;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.bind.Name;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Holds the field, getter and setter of one property of a properties bean. Each may be null. */
final class BeanProperty {
  final String name;
  final Field field;
  private final CreationAnalysis analysis;
  private final Method getter;
  private final Method setter;

  /** `name` is the first element after the prefix, in the form that {@link #uniform} returns. */
  BeanProperty(CreationAnalysis analysis, String name) {
    this.name = name;
    this.analysis = analysis;
    field =
        FieldValues.declaredBy(analysis.type).stream()
            .filter(one -> uniform(nameOf(one)).equals(name))
            .findFirst()
            .orElse(null);
    String suffix = field == null ? name : uniform(field.getName());
    getter = accessors(0, "get" + suffix, "is" + suffix).findFirst().orElse(null);
    setter =
        accessors(1, "set" + suffix)
            .reduce((one, other) -> other.getParameterTypes()[0] == valueType() ? other : one)
            .orElse(null);
  }

  static String uniform(String name) {
    return name.toLowerCase(Locale.ROOT).replaceAll("[-_]", "");
  }

  /** True if an element of the full property name is among the uniform names. */
  static boolean containsAny(List<String> names, String full) {
    return Stream.of(uniform(full).split("[.\\[]")).anyMatch(names::contains);
  }

  /** Returns the bean's fields that may hold the value, or something derived from the value. */
  Set<Field> fields() {
    Set<Field> fields = Bytecode.fieldsOf(usesOf(setter == null ? getter : setter), use -> true);
    Stream.ofNullable(field).forEach(fields::add);
    fields.removeIf(one -> !analysis.has(one));
    return fields;
  }

  Set<Field> assigned() {
    return Bytecode.fieldsOf(usesOf(setter), MemberUse::isWrite);
  }

  /** Returns the static fields, in any class, that the setter fills. */
  Set<Field> statics() {
    Set<Field> fields = assigned();
    fields.addAll(accessedFields());
    fields.retainAll(analysis.staticDefaults.fields());
    return fields;
  }

  boolean fillsStaticMap() {
    return statics().stream().anyMatch(it -> Map.class.isAssignableFrom(it.getType()));
  }

  /** True if code that reads this field may get the property's value. */
  boolean flowsInto(Field read) {
    return accessedFields().contains(read) || statics().contains(read);
  }

  private Set<Field> accessedFields() {
    Set<Field> fields = fields();
    fields.addAll(Bytecode.fieldsOf(usesOf(getter), use -> true));
    return fields;
  }

  /** False if the setter has side effects and its argument cannot be read back to repeat them. */
  boolean canBeUpdated() {
    return canBeSet() || !hasSideEffects();
  }

  boolean hasSideEffects() {
    return !analysis.hasNoSideEffects(usesOf(setter));
  }

  /** True if the setter does more than assign fields, so the running bean must get the call. */
  boolean setterMakesCalls() {
    return canBeSet() && usesOf(setter).stream().anyMatch(MemberUse::isCall);
  }

  Object valueIn(Object instance) {
    if (getter != null) {
      return call(getter, instance);
    }
    ReflectionUtils.makeAccessible(field);
    return ReflectionUtils.getField(field, instance);
  }

  boolean isEqualIn(Object one, Object other) {
    List<Field> own = Stream.ofNullable(field).toList();
    return DeepEquality.areEqual(
        FieldValues.of(one, own).get(field), FieldValues.of(other, own).get(field));
  }

  void set(Object bean, Object value) {
    call(setter, bean, value);
  }

  private boolean canBeSet() {
    return setter != null
        && valueType() != void.class
        && ClassUtils.isAssignable(setter.getParameterTypes()[0], valueType());
  }

  /** Returns the type of the getter or the field, or void if the property has neither. */
  private Class<?> valueType() {
    if (getter != null) {
      return getter.getReturnType();
    }
    return field == null ? void.class : field.getType();
  }

  private Set<MemberUse> usesOf(Method method) {
    return method == null
        ? Set.of()
        : analysis.reachableUses(List.of(MemberUse.call(analysis.type, method.getName())));
  }

  private Stream<Method> accessors(int parameters, String... names) {
    return Bytecode.methodsOf(analysis.type)
        .filter(one -> one.getParameterCount() == parameters)
        .filter(one -> List.of(names).contains(uniform(one.getName())));
  }

  private static String nameOf(Field field) {
    Name given = field.getAnnotation(Name.class);
    return given == null ? field.getName() : given.value();
  }

  private static Object call(Method method, Object target, Object... arguments) {
    ReflectionUtils.makeAccessible(method);
    return ReflectionUtils.invokeMethod(method, target, arguments);
  }
}
