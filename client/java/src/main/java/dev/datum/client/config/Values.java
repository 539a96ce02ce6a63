// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import java.io.IOException;
import java.io.StringReader;
import java.time.Duration;
import java.util.Locale;
import java.util.Properties;

/** Converts the text of a value to an application's type. */
final class Values {
  private static final ObjectMapper JSON = configured(new ObjectMapper());
  private static final ObjectMapper YAML = configured(new YAMLMapper());

  private Values() {}

  /** The name gives the format. Returns null for an empty value. */
  static <T> T convert(String name, String text, Class<T> type) throws IOException {
    String lower = name.toLowerCase(Locale.ROOT);
    String content = text.startsWith("\uFEFF") ? text.substring(1) : text;
    if (lower.endsWith(".json")) {
      return JSON.readValue(content, type);
    }
    if (lower.endsWith(".properties")) {
      Properties properties = new Properties();
      properties.load(new StringReader(content));
      return JSON.convertValue(properties, type);
    }
    return YAML.readValue(YamlAliases.resolve(content), type);
  }

  private static ObjectMapper configured(ObjectMapper mapper) {
    return mapper
        .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
        .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
        .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
        .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
        .registerModule(new SimpleModule().addDeserializer(Duration.class, new DurationReader()));
  }

  /** Reads "250ms", "1h30m" and "PT5S". */
  private static final class DurationReader extends JsonDeserializer<Duration> {
    @Override
    public Duration deserialize(JsonParser parser, DeserializationContext context)
        throws IOException {
      String text = parser.getText();
      if (text.matches("\\d{1,18}ms")) {
        return Duration.ofMillis(Long.parseLong(text.replace("ms", "")));
      }
      return Duration.parse(text.startsWith("P") ? text : "PT" + text);
    }
  }
}
