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

/** The active documents of one location. The values keep their origins. */
final class Layer {
  static final Layer EMPTY = new Layer(List.of());

  // They begin with the highest priority, and stay apart: only the binder knows a list from a map.
  final List<Map<String, Object>> documents = new ArrayList<>();
  // For each name, the value of the first document that has it.
  final Map<String, Object> values = new LinkedHashMap<>();
  // The names that compete for one setting, document by document.
  private final Map<ConfigurationPropertyName, List<Set<String>>> rivals = new HashMap<>();

  Layer(List<PropertySource<?>> sources) {
    for (PropertySource<?> source : sources) {
      Map<String, Object> document = new LinkedHashMap<>();
      ((Map<?, ?>) source.getSource()).forEach((key, value) -> document.put(key.toString(), value));
      document.keySet().removeIf(name -> name.startsWith("spring.config.activate."));
      documents.add(document);
      Map<ConfigurationPropertyName, Set<String>> own = new HashMap<>();
      document.forEach(
          (name, value) -> {
            if (values.putIfAbsent(name, value) == null) {
              own.computeIfAbsent(settingOf(name), setting -> new HashSet<>()).add(name);
            }
          });
      own.forEach((key, names) -> rivals.computeIfAbsent(key, k -> new ArrayList<>()).add(names));
    }
  }

  static ConfigurationPropertyName relaxed(Object name) {
    return ConfigurationPropertyName.adapt(name.toString(), '.');
  }

  /** Adds the properties of this layer that may have another effect in `other`. */
  void addDifferences(Layer other, Set<String> to) {
    values.keySet().stream()
        .filter(name -> !Objects.equals(values.get(name), other.values.get(name)))
        .forEach(to::add);
    rivals.forEach(
        (setting, names) -> {
          if (names.size() > 1 && !names.equals(other.rivals.get(setting))) {
            names.forEach(to::addAll);
          }
        });
  }

  /** Adds the maps whose entries have another order in `other`. One direction finds them all. */
  void addReordered(Layer other, Set<String> to) {
    var otherOrder = other.orderBeside(this);
    orderBeside(other)
        .forEach(
            (parent, children) -> {
              if (!List.copyOf(children).equals(List.copyOf(otherOrder.get(parent)))) {
                to.add(parent.toString());
              }
            });
  }

  /** The children of each name in their order, for the properties that `other` has too. */
  private Map<ConfigurationPropertyName, Set<ConfigurationPropertyName>> orderBeside(Layer other) {
    Map<ConfigurationPropertyName, Set<ConfigurationPropertyName>> order = new HashMap<>();
    for (String key : values.keySet()) {
      ConfigurationPropertyName name = relaxed(other.values.containsKey(key) ? key : "");
      for (int i = 1; i < name.getNumberOfElements(); i++) {
        order.computeIfAbsent(name.chop(i), n -> new LinkedHashSet<>()).add(name.chop(i + 1));
      }
    }
    return order;
  }

  /** All spellings of a name, and all entries of a list, are one setting. */
  private static ConfigurationPropertyName settingOf(String property) {
    ConfigurationPropertyName name = relaxed(property);
    for (int i = 1; i < name.getNumberOfElements(); i++) {
      if (name.isNumericIndex(i)) {
        return name.chop(i);
      }
    }
    return name;
  }
}
