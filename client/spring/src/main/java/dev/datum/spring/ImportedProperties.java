// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.core.env.PropertySource;

/** Holds the active properties of one import at one revision, and compares two revisions. */
final class ImportedProperties {
  static final ImportedProperties EMPTY = new ImportedProperties(List.of());

  // The highest priority comes first. Documents stay apart, or two lists would be merged.
  final List<Map<String, Object>> documents = new ArrayList<>();
  // Maps each name to its value in the first document that has the name.
  final Map<String, Object> values = new LinkedHashMap<>();
  // The spellings and list entries of each property, grouped by document.
  private final Map<ConfigurationPropertyName, List<Set<String>>> competingNames = new HashMap<>();

  ImportedProperties(List<PropertySource<?>> sources) {
    for (PropertySource<?> source : sources) {
      Map<String, Object> document = new LinkedHashMap<>();
      ((Map<?, ?>) source.getSource()).forEach((key, value) -> document.put(key.toString(), value));
      document.keySet().removeIf(name -> name.startsWith("spring.config.activate."));
      documents.add(document);
      Map<ConfigurationPropertyName, Set<String>> own = new HashMap<>();
      document.forEach(
          (name, value) -> {
            if (values.putIfAbsent(name, value) == null) {
              own.computeIfAbsent(canonical(name), root -> new HashSet<>()).add(name);
            }
          });
      own.forEach(
          (key, names) -> competingNames.computeIfAbsent(key, k -> new ArrayList<>()).add(names));
    }
  }

  /** Parses a name for relaxed binding, in which maxSize and max-size are equal. */
  static ConfigurationPropertyName relaxed(Object name) {
    return ConfigurationPropertyName.adapt(name.toString(), '.');
  }

  /** Adds the properties that `other` lacks, has with another value, or overrides differently. */
  void addDifferences(ImportedProperties other, Set<String> to) {
    values.keySet().stream()
        .filter(name -> !Objects.equals(values.get(name), other.values.get(name)))
        .forEach(to::add);
    competingNames.forEach(
        (root, names) -> {
          if (names.size() > 1 && !names.equals(other.competingNames.get(root))) {
            names.forEach(to::addAll);
          }
        });
  }

  /** Adds the names of the maps whose entries have another order in `other`. */
  void addReordered(ImportedProperties other, Set<String> to) {
    var otherOrder = other.orderOfShared(this);
    orderOfShared(other)
        .forEach(
            (parent, children) -> {
              if (!List.copyOf(children).equals(List.copyOf(otherOrder.get(parent)))) {
                to.add(parent.toString());
              }
            });
  }

  /** Returns the children of each name in order, leaving out properties that `other` lacks. */
  private Map<ConfigurationPropertyName, Set<ConfigurationPropertyName>> orderOfShared(
      ImportedProperties other) {
    Map<ConfigurationPropertyName, Set<ConfigurationPropertyName>> order = new HashMap<>();
    for (String key : values.keySet()) {
      ConfigurationPropertyName name = relaxed(other.values.containsKey(key) ? key : "");
      for (int i = 1; i < name.getNumberOfElements(); i++) {
        order.computeIfAbsent(name.chop(i), n -> new LinkedHashSet<>()).add(name.chop(i + 1));
      }
    }
    return order;
  }

  /** Gives all spellings of a name, and all entries of a list, the same name. */
  private static ConfigurationPropertyName canonical(String property) {
    ConfigurationPropertyName name = relaxed(property);
    for (int i = 1; i < name.getNumberOfElements(); i++) {
      if (name.isNumericIndex(i)) {
        return name.chop(i);
      }
    }
    return name;
  }
}
