// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.springframework.util.ReflectionUtils;

/** The values that some fields had at one moment. */
final class Fields {
  private final Map<Field, Object> values = new LinkedHashMap<>();

  private Fields() {}

  /** All fields of an object, also those of its superclasses. */
  static Fields of(Object object) {
    Fields fields = new Fields();
    fields.add(object.getClass(), object);
    return fields;
  }

  /** The static fields that a setter of the class, or of a class within it, may fill. */
  static Fields staticOf(Class<?> type) {
    Fields fields = new Fields();
    fields.add(type, null);
    Stream.of(type.getDeclaredClasses()).forEach(inner -> fields.add(inner, null));
    return fields;
  }

  Object get(Field field) {
    return values.get(field);
  }

  boolean holds(Object object) {
    return values.values().stream().anyMatch(value -> value == object);
  }

  /** `target` is null for static fields. */
  void writeTo(Object target, Predicate<Field> isWanted) {
    values.forEach(
        (field, value) -> {
          if (isWanted.test(field)) {
            ReflectionUtils.setField(field, target, value);
          }
        });
  }

  void writeTo(Object target) {
    writeTo(target, field -> true);
  }

  private void add(Class<?> type, Object object) {
    ReflectionUtils.doWithFields(
        type,
        field -> values.put(field, field.get(object)),
        field ->
            Modifier.isStatic(field.getModifiers()) == (object == null)
                && (object != null || !Modifier.isFinal(field.getModifiers()))
                && field.trySetAccessible());
  }
}
