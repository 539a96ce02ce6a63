// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;
import org.springframework.util.ReflectionUtils;

/** The values that some fields had at one moment. */
final class Fields {
  private final Map<Field, Object> values = new HashMap<>();

  private Fields() {}

  /** `object` may be null if all fields are static. Constants are left out. */
  static Fields of(Object object, Collection<Field> wanted) {
    Fields fields = new Fields();
    for (Field field : wanted) {
      if (isVariable(field)) {
        fields.values.put(field, ReflectionUtils.getField(field, object));
      }
    }
    return fields;
  }

  /** Also those of the superclasses, but no constants. */
  static List<Field> declaredBy(Class<?> type) {
    List<Field> all = new ArrayList<>();
    ReflectionUtils.doWithFields(type, all::add, Fields::isVariable);
    return all;
  }

  static boolean holds(Object holder, Object wanted) {
    try {
      Fields all = of(holder, declaredBy(holder.getClass()));
      return all.values.values().stream().anyMatch(value -> value == wanted);
    } catch (IllegalStateException | LinkageError needsMissingClasses) {
      return false;
    }
  }

  Set<Field> names() {
    return values.keySet();
  }

  Fields only(BiPredicate<Field, Object> isWanted) {
    Fields some = new Fields();
    some.values.putAll(values);
    some.values.entrySet().removeIf(one -> !isWanted.test(one.getKey(), one.getValue()));
    return some;
  }

  void writeTo(Object target) {
    values.forEach((field, value) -> ReflectionUtils.setField(field, target, value));
  }

  private static boolean isVariable(Field field) {
    int modifiers = field.getModifiers();
    return !(Modifier.isStatic(modifiers) && Modifier.isFinal(modifiers))
        && field.trySetAccessible();
  }
}
