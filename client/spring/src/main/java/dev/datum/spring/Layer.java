// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.core.env.PropertySource;

/** Merges the documents of one location, so that Spring binds what it would bind from them all. */
final class Layer {
  private final Map<String, Object> values = new LinkedHashMap<>();
  // What the documents so far have set, by relaxed names.
  private final Map<ConfigurationPropertyName, Object> winners = new HashMap<>();
  private final Set<ConfigurationPropertyName> lists = new HashSet<>();

  private Layer() {}

  /** The documents begin with the highest priority. The values keep their origins. */
  static Map<String, Object> merge(List<PropertySource<?>> documents) {
    Layer layer = new Layer();
    documents.forEach(document -> layer.addBelow((Map<?, ?>) document.getSource()));
    return layer.values;
  }

  static ConfigurationPropertyName relaxed(Object name) {
    return ConfigurationPropertyName.adapt(name.toString(), '.');
  }

  /** The children of each name in their order, for the properties that `other` has too. */
  static Map<ConfigurationPropertyName, Set<ConfigurationPropertyName>> orderOf(
      Map<String, Object> layer, Map<String, Object> other) {
    Map<ConfigurationPropertyName, Set<ConfigurationPropertyName>> order = new HashMap<>();
    for (String key : layer.keySet()) {
      ConfigurationPropertyName name = relaxed(other.containsKey(key) ? key : "");
      for (int i = 1; i < name.getNumberOfElements(); i++) {
        order.computeIfAbsent(name.chop(i), n -> new LinkedHashSet<>()).add(name.chop(i + 1));
      }
    }
    return order;
  }

  private void addBelow(Map<?, ?> document) {
    Set<ConfigurationPropertyName> own = new HashSet<>();
    document.keySet().forEach(name -> own.addAll(listsOf(relaxed(name), true)));
    Map<ConfigurationPropertyName, Object> added = new HashMap<>();
    document.forEach(
        (key, value) -> {
          ConfigurationPropertyName name = relaxed(key);
          // Spring takes a list from one document, but a map from all.
          boolean isReplaced =
              listsOf(name, false).stream().anyMatch(it -> own.contains(it) && lists.contains(it));
          if (key.toString().startsWith("spring.config.activate.")
              || isReplaced && !winners.containsKey(name)) {
            return;
          }
          values.putIfAbsent(key.toString(), winners.getOrDefault(name, value));
          added.putIfAbsent(name, value);
        });
    added.forEach(winners::putIfAbsent);
    lists.addAll(own);
  }

  /** The lists to which a property may belong. A plain value may be a list with commas. */
  private static List<ConfigurationPropertyName> listsOf(
      ConfigurationPropertyName name, boolean onlyAsFirst) {
    List<ConfigurationPropertyName> found = new ArrayList<>(List.of(name));
    for (int i = 1; i < name.getNumberOfElements(); i++) {
      if (name.isNumericIndex(i)
          && (!onlyAsFirst
              || name.getElement(i, ConfigurationPropertyName.Form.UNIFORM).equals("0"))) {
        found.add(name.chop(i));
      }
    }
    return found;
  }
}
