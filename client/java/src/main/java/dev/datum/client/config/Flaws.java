// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JavaType;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Judges the flaws of one value. 0.2 has accepted them, so a harmless one gets only a warning. */
final class Flaws {
  // A program may decode a value for each of its requests.
  private static final Set<String> WARNED = ConcurrentHashMap.newKeySet();

  // The names that lead to the place that is being read. A list adds none.
  final Deque<String> path = new ArrayDeque<>();
  private final String name;
  private final JavaType type;
  private final boolean strict;

  Flaws(String name, JavaType type, boolean strict) {
    this.name = name;
    this.type = type;
    this.strict = strict;
  }

  /** Warns in the log, because a program may stop in onError. */
  void found(String flaw, boolean isHarmless) throws IOException {
    if (strict || !isHarmless) {
      throw new IOException(flaw);
    }
    warn("Options.strict would refuse", flaw);
  }

  void warn(String beginning, String flaw) {
    String warning = beginning + " \"" + name + "\": " + flaw;
    if (WARNED.add(warning)) {
      System.getLogger("dev.datum").log(Level.WARNING, warning);
    }
  }

  void foundRepeat(boolean isSame) throws IOException {
    found(Fields.named(path.getLast()) + " occurs twice", isSame || !Fields.has(type, path));
  }

  /** Reads the JSON value at the parser's token, and returns it in a form that can be compared. */
  Object findRepeats(JsonParser parser) throws IOException {
    if (!parser.currentToken().isStructStart()) {
      return parser.getText();
    }
    Map<Object, Object> parts = new HashMap<>();
    while (!parser.nextToken().isStructEnd()) {
      if (!parser.hasToken(JsonToken.FIELD_NAME)) {
        parts.put(parts.size(), findRepeats(parser));
        continue;
      }
      path.addLast(parser.getText());
      parser.nextToken();
      Object value = findRepeats(parser);
      Object earlier = parts.put(path.getLast(), value);
      if (earlier != null) {
        foundRepeat(earlier.equals(value));
      }
      path.removeLast();
    }
    return parts;
  }
}
