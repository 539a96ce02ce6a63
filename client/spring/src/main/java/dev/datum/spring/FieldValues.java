// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;
import org.springframework.util.ReflectionUtils;

/**
 * Saves the values of some fields by reflection, and writes them to an object later. This copies a
 * trial instance's values into the running bean, and restores static fields after a trial.
 */
final class FieldValues {
  private final Map<Field, Object> values = new HashMap<>();
  // Copies of static maps and collections, because Spring's binder changes these in place.
  private final Map<Field, Object> contents = new HashMap<>();

  private FieldValues() {}

  /** `object` may be null if all fields are static. */
  static FieldValues of(Object object, Collection<Field> wanted) {
    FieldValues saved = new FieldValues();
    for (Field field : wanted) {
      if (field.trySetAccessible()) {
        Object value = ReflectionUtils.getField(field, object);
        saved.values.put(field, value);
        if (isStatic(field) && value instanceof Map<?, ?> map) {
          saved.contents.put(field, new LinkedHashMap<>(map));
        } else if (isStatic(field) && value instanceof Collection<?> collection) {
          saved.contents.put(field, new ArrayList<>(collection));
        }
      }
    }
    return saved;
  }

  /** Returns the declared and inherited fields, but no constants except maps and collections. */
  static List<Field> declaredBy(Class<?> type) {
    List<Field> all = new ArrayList<>();
    ReflectionUtils.doWithFields(type, all::add, field -> !isConstant(field) || isContainer(field));
    return all;
  }

  static boolean isStatic(Field field) {
    return Modifier.isStatic(field.getModifiers());
  }

  static boolean isContainer(Field field) {
    return Map.class.isAssignableFrom(field.getType())
        || Collection.class.isAssignableFrom(field.getType());
  }

  /** True for a map or collection that the bean's own code must fill, because it has no @Value. */
  static boolean mayBeFilled(Field field) {
    return isContainer(field) && !Bytecode.isAnnotated(field, "Value");
  }

  /** Returns the holder's fields that refer to `wanted`. */
  static FieldValues holding(Object holder, Object wanted) {
    try {
      List<Field> fitting = declaredBy(holder.getClass());
      fitting.removeIf(field -> !field.getType().isInstance(wanted));
      return of(holder, fitting).filter((field, value) -> value == wanted);
    } catch (IllegalStateException | LinkageError needsMissingClasses) {
      return new FieldValues();
    }
  }

  static boolean holds(Object holder, Object wanted) {
    return !holding(holder, wanted).values.isEmpty();
  }

  Set<Field> fields() {
    return values.keySet();
  }

  Object get(Field field) {
    return contents.getOrDefault(field, values.get(field));
  }

  FieldValues filter(BiPredicate<Field, Object> isWanted) {
    FieldValues some = new FieldValues();
    some.values.putAll(values);
    some.contents.putAll(contents);
    some.values.entrySet().removeIf(one -> !isWanted.test(one.getKey(), one.getValue()));
    return some;
  }

  void writeTo(Object target) {
    values.forEach(
        (field, value) -> {
          if (contents.containsKey(field)) {
            refill(value, contents.get(field));
          }
          if (!isConstant(field)) {
            ReflectionUtils.setField(field, target, value);
          }
        });
  }

  @SuppressWarnings("unchecked")
  private static void refill(Object container, Object content) {
    if (container instanceof Map<?, ?> map && !map.equals(content)) {
      map.keySet().retainAll(((Map<?, ?>) content).keySet());
      ((Map<Object, Object>) map).putAll((Map<?, ?>) content);
    } else if (container instanceof Collection<?> all && !new ArrayList<>(all).equals(content)) {
      all.clear();
      ((Collection<Object>) all).addAll((Collection<?>) content);
    }
  }

  private static boolean isConstant(Field field) {
    return isStatic(field) && Modifier.isFinal(field.getModifiers());
  }
}
