// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.introspect.AnnotatedMember;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;

/** The fields of an application's type, as Jackson sees them. */
final class Fields {
  /** The first name is its own, and the others are aliases. */
  record Field(List<String> names, JavaType type, boolean mayBeMissing) {}

  private Fields() {}

  /** Empty for a type that is no record or bean. */
  static List<Field> of(JavaType type) {
    List<Field> fields = new ArrayList<>();
    boolean isOfJava = type.getRawClass().getPackageName().startsWith("java.");
    if (isOfJava || type.isContainerType() || type.isEnumType()) {
      return fields;
    }
    for (BeanPropertyDefinition property :
        Values.JSON.getDeserializationConfig().introspect(type).findProperties()) {
      AnnotatedMember member = property.getMutator();
      if (member == null || member.hasAnnotation(JsonUnwrapped.class)) {
        continue;
      }
      List<String> names = new ArrayList<>(List.of(property.getName()));
      if (member.hasAnnotation(JsonAlias.class)) {
        names.addAll(List.of(member.getAnnotation(JsonAlias.class).value()));
      }
      fields.add(
          new Field(names, property.getPrimaryType(), member.hasAnnotation(MayBeMissing.class)));
    }
    return fields;
  }

  /** Null if the type ignores this name. */
  private static JavaType typeOf(JavaType type, String name) {
    List<Field> fields = of(type);
    for (Field field : fields) {
      if (field.names.contains(name)) {
        return field.type;
      }
    }
    return type.isContainerType() ? type.getContentType() : fields.isEmpty() ? type : null;
  }

  /** True if these names lead to a field of a record or bean. */
  static boolean has(JavaType type, Iterable<String> path) {
    JavaType owner = type;
    for (String name : path) {
      owner = type;
      while (owner.isContainerType() && !owner.isMapLikeType()) {
        owner = owner.getContentType();
      }
      type = typeOf(owner, name);
      if (type == null) {
        return false;
      }
    }
    return !of(owner).isEmpty();
  }

  /** Removes from the node what the type ignores, and returns the node. */
  static JsonNode keepRead(JsonNode node, JavaType type) {
    if (node.isArray() && type.isContainerType()) {
      node.forEach(item -> keepRead(item, type.getContentType()));
    }
    for (Iterator<String> names = node.fieldNames(); names.hasNext(); ) {
      String name = names.next();
      JavaType inner = typeOf(type, name);
      if (inner == null) {
        names.remove();
      } else {
        keepRead(node.get(name), inner);
      }
    }
    return node;
  }

  static String named(String path) {
    return "the field " + path.replaceFirst("^\\.", "");
  }

  /** Jackson itself finds only the missing arguments of constructors, and has no exceptions. */
  static void checkPresent(JsonNode node, JavaType type, String path) throws IOException {
    if (type.isContainerType()) {
      for (int i = 0; node.has(i); i++) {
        checkPresent(node.get(i), type.getContentType(), path + "[" + i + "]");
      }
      for (Iterator<String> names = node.fieldNames(); names.hasNext(); ) {
        String name = names.next();
        checkPresent(node.get(name), type.getContentType(), path + "." + name);
      }
    }
    for (Field field : node.isObject() ? of(type) : List.<Field>of()) {
      String name = field.names.stream().filter(node::has).findFirst().orElse(field.names.get(0));
      // Jackson reads an empty text as null, unless the field can hold a text.
      boolean isEmpty =
          "".equals(node.path(name).textValue()) && !field.type.isTypeOrSuperTypeOf(String.class);
      if (node.hasNonNull(name) && !isEmpty) {
        checkPresent(node.get(name), field.type, path + "." + name);
      } else if (!field.mayBeMissing) {
        throw new IOException(named(path + "." + name) + " is missing");
      }
    }
  }
}
