// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Code.Use;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.bind.Name;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** The field and the accessors behind one property of a class. Each may be missing. */
final class Property {
  final String name;
  final Field field;
  private final Recipe recipe;
  private final Method getter;
  private final Method setter;

  /** `name` is the first part of a property's name behind the prefix. */
  Property(Recipe recipe, String name) {
    this.name = name;
    this.recipe = recipe;
    field =
        Fields.declaredBy(recipe.type).stream()
            .filter(one -> uniform(nameOf(one)).equals(name))
            .findFirst()
            .orElse(null);
    String stem = field == null ? name : uniform(field.getName());
    getter = accessors(0, "get" + stem, "is" + stem).findFirst().orElse(null);
    setter =
        accessors(1, "set" + stem)
            .reduce((one, other) -> other.getParameterTypes()[0] == kind() ? other : one)
            .orElse(null);
  }

  static String uniform(String name) {
    return name.toLowerCase(Locale.ROOT).replaceAll("[-_]", "");
  }

  /** True if one of the uniform names is a part of the full name of a property. */
  static boolean isPart(List<String> names, String full) {
    return Stream.of(uniform(full).split("[.\\[]")).anyMatch(names::contains);
  }

  /** The fields that may hold the value, or what the setter derives from it. */
  Set<Field> fields() {
    Set<Field> fields = Code.fieldsOf(usesOf(setter == null ? getter : setter), use -> true);
    Stream.ofNullable(field).forEach(fields::add);
    fields.removeIf(one -> !recipe.has(one));
    return fields;
  }

  Set<Field> assigned() {
    return Code.fieldsOf(usesOf(setter), Use::isWrite);
  }

  /** The static fields that the setter fills, in any class. */
  Set<Field> statics() {
    Set<Field> fields = assigned();
    fields.addAll(traces());
    fields.retainAll(recipe.unbound.names());
    return fields;
  }

  /** True if a reader of that field may get the value. */
  boolean leadsTo(Field read) {
    return traces().contains(read) || statics().contains(read);
  }

  private Set<Field> traces() {
    Set<Field> fields = fields();
    fields.addAll(Code.fieldsOf(usesOf(getter), use -> true));
    return fields;
  }

  /** False if the setter has effects that nobody can repeat, because its argument is unknown. */
  boolean canBeUpdated() {
    return canBeSet() || !hasEffects();
  }

  boolean hasEffects() {
    return !recipe.isHarmless(usesOf(setter));
  }

  /** True if the setter does more than assign fields, so the running bean must get the call. */
  boolean hasActiveSetter() {
    return canBeSet() && usesOf(setter).stream().anyMatch(Use::isCall);
  }

  Object valueIn(Object instance) {
    if (getter != null) {
      return call(getter, instance);
    }
    ReflectionUtils.makeAccessible(field);
    return ReflectionUtils.getField(field, instance);
  }

  boolean isAlikeIn(Object one, Object other) {
    List<Field> own = Stream.ofNullable(field).toList();
    return Likeness.areAlike(Fields.of(one, own).get(field), Fields.of(other, own).get(field));
  }

  void set(Object bean, Object value) {
    call(setter, bean, value);
  }

  private boolean canBeSet() {
    return setter != null
        && kind() != void.class
        && ClassUtils.isAssignable(setter.getParameterTypes()[0], kind());
  }

  /** The type of the value that can be read back, or void. */
  private Class<?> kind() {
    if (getter != null) {
      return getter.getReturnType();
    }
    return field == null ? void.class : field.getType();
  }

  private Set<Use> usesOf(Method method) {
    return method == null
        ? Set.of()
        : recipe.reach(List.of(Use.call(recipe.type, method.getName())));
  }

  private Stream<Method> accessors(int parameters, String... names) {
    return Code.methodsOf(recipe.type)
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
