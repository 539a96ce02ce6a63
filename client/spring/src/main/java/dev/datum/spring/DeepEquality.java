// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.Arrays;
import java.util.Collection;
import java.util.Iterator;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;
import org.springframework.util.ReflectionUtils;

/** Compares objects field by field, because equals() may be missing. In doubt, objects differ. */
final class DeepEquality {
  private static final int DEPTH_MAX = 8;

  private DeepEquality() {}

  /** The order of a map's entries counts, because applications often try rules in that order. */
  static boolean areEqual(Object one, Object other) {
    return areEqual(one, other, DEPTH_MAX);
  }

  private static boolean areEqual(Object one, Object other, int depth) {
    if (one == other || one == null || other == null || depth == 0) {
      return one == other;
    }
    if (one instanceof Map<?, ?> left && other instanceof Map<?, ?> right) {
      return areEqual(left.keySet(), right.keySet(), depth)
          && areEqual(left.values(), right.values(), depth);
    }
    if (one instanceof Collection<?> left && other instanceof Collection<?> right) {
      Iterator<?> next = right.iterator();
      return left.size() == right.size()
          && left.stream().allMatch(part -> areEqual(part, next.next(), depth - 1));
    }
    if (one instanceof Object[] left && other instanceof Object[] right) {
      return areEqual(Arrays.asList(left), Arrays.asList(right), depth);
    }
    Class<?> type = one.getClass();
    if (type != other.getClass() || type.isArray()) {
      return Objects.deepEquals(one, other);
    }
    // URL.equals() and the like may ignore a password or a host name, and may query DNS.
    if (type.getPackageName().equals("java.net")) {
      return one.toString().equals(other.toString());
    }
    if (Bytecode.isJdkClass(type)) {
      // These JDK classes may lack equals(), but their toString() shows their whole state.
      boolean textIsAll =
          one instanceof Number
              || one instanceof CharSequence
              || one instanceof AtomicBoolean
              || one instanceof Pattern left && left.flags() == ((Pattern) other).flags();
      if (one instanceof AtomicReference<?> left && other instanceof AtomicReference<?> right) {
        return areEqual(left.get(), right.get(), depth - 1);
      }
      return one.equals(other)
          || type == Object.class
          || textIsAll && one.toString().equals(other.toString());
    }
    return FieldValues.declaredBy(type).stream()
        .filter(field -> !FieldValues.isStatic(field))
        .allMatch(
            field ->
                field.trySetAccessible()
                    && areEqual(
                        ReflectionUtils.getField(field, one),
                        ReflectionUtils.getField(field, other),
                        depth - 1));
  }
}
