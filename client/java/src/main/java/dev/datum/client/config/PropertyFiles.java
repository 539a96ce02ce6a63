// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.type.TypeFactory;
import java.io.IOException;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads the format .properties. The application's type decides where a dot divides a key: "db.url"
 * fills a nested record, but stays whole in a map of strings. Jackson's module always divides.
 */
record PropertyFiles(Flaws flaws) {
  // As in Spring, this line begins a new document.
  private static final Pattern SEPARATOR = Pattern.compile("(?m)^[#!]---[ \\t]*$");
  private static final Pattern STEP = Pattern.compile("\\.([^.\\[]*)|\\[([^\\]]*)]?");
  private static final String ONLY_FOR_PROFILE = ".spring.config.activate.";
  private static final int DEPTH_MAX = 100;

  /** Has values by what is left of their keys, such as ".db.hosts[0]", "[0]" or "". */
  private record Part(JavaType type, Map<String, String> values) {}

  /** A key, split into the name and type of the part that it belongs to, and the rest. */
  private record KeySplit(String name, JavaType type, String rest) {}

  /** Returns the documents that are not empty, or else one that is. */
  List<String> asJson(String text, JavaType type, boolean takesSeveral) throws IOException {
    // A file with only comments was not emptied by mistake.
    if (text.isBlank()) {
      flaws.found("the value is empty", !takesSeveral);
    }
    List<Map<String, String>> all = new ArrayList<>();
    for (String document : SEPARATOR.split(text)) {
      all.add(load(document));
    }
    all.removeIf(Map::isEmpty);
    if (all.size() > 1 && !takesSeveral) {
      Map<String, String> whole = load(text);
      flaws.found(
          Values.several(all),
          all.stream().allMatch(one -> whole.entrySet().containsAll(one.entrySet()))
              && whole.keySet().stream().noneMatch(key -> key.startsWith(ONLY_FOR_PROFILE)));
      all = List.of(whole);
    }
    List<String> documents = new ArrayList<>();
    for (Map<String, String> one : all) {
      documents.add(Values.JSON.writeValueAsString(nest(new Part(type, one), "", 0)));
    }
    return documents.isEmpty() ? List.of("{}") : documents;
  }

  private static Map<String, String> load(String text) throws IOException {
    Properties properties = new Properties();
    properties.load(new StringReader(text));
    Map<String, String> values = new HashMap<>();
    properties.forEach((key, value) -> values.put("." + key, (String) value));
    return values;
  }

  private static boolean takesItsValue(Part part) {
    try {
      return Values.JSON.convertValue(part.values.get(""), part.type) != null;
    } catch (IllegalArgumentException needsParts) {
      return false;
    }
  }

  private Object nest(Part whole, String path, int depth) throws IOException {
    if (whole.values.containsKey("")) {
      if (whole.values.size() > 1) {
        flaws.found(Fields.named(path) + " has both a value and parts", takesItsValue(whole));
      }
      return whole.values.get("");
    }
    if (depth == DEPTH_MAX) {
      throw new IOException("the value is nested too deeply");
    }
    List<Fields.Field> fields = Fields.of(whole.type);
    Map<String, Part> parts = new TreeMap<>();
    whole.values.forEach(
        (key, value) -> {
          KeySplit split = splitKey(key, whole.type, fields);
          parts.putIfAbsent(split.name, new Part(split.type, new HashMap<>()));
          parts.get(split.name).values.put(split.rest, value);
        });
    Map<String, Object> nested = new TreeMap<>();
    for (String name : parts.keySet()) {
      nested.put(name, nest(parts.get(name), path + "." + name, depth + 1));
    }
    if (!isList(whole.type)) {
      return nested;
    }
    List<Object> items = new ArrayList<>();
    for (int i = 0; i < nested.size(); i++) {
      items.add(nested.get(Integer.toString(i)));
      if (items.get(i) == null) {
        throw new IOException(Fields.named(path + "[" + i + "]") + " is missing");
      }
    }
    return items;
  }

  private static KeySplit splitKey(String key, JavaType type, List<Fields.Field> fields) {
    KeySplit longest = null;
    for (Fields.Field field : fields) {
      for (String name : field.names()) {
        if (!key.startsWith(name, 1) || longest != null && longest.name.length() > name.length()) {
          continue;
        }
        String rest = key.substring(1 + name.length());
        boolean mayGoOn = hasParts(field.type()) || field.type().isJavaLangObject();
        if (rest.isEmpty() || mayGoOn && STEP.matcher(rest).lookingAt()) {
          longest = new KeySplit(name, field.type(), rest);
        }
      }
    }
    if (longest != null) {
      return longest;
    }
    JavaType others = type.isContainerType() ? type.getContentType() : TypeFactory.unknownType();
    Matcher step = STEP.matcher(key);
    if (step.lookingAt() && (isList(type) || hasParts(others) || step.end() == key.length())) {
      return new KeySplit(
          step.group(key.startsWith(".") ? 1 : 2), others, key.substring(step.end()));
    }
    return new KeySplit(key.replaceFirst("^\\.", ""), others, "");
  }

  private static boolean isList(JavaType type) {
    return type.isContainerType() && !type.isMapLikeType();
  }

  private static boolean hasParts(JavaType type) {
    return type.isContainerType() || !Fields.of(type).isEmpty();
  }
}
