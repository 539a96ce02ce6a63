// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.StringReader;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;

/** The keys of the prefix at one revision. A view never changes. */
public final class View {
  private static final ObjectMapper JSON = configured(new ObjectMapper());
  private static final ObjectMapper YAML = configured(new YAMLMapper());

  final Map<ByteString, ByteString> values;
  private final long revision;
  private final boolean stale;

  View(Map<ByteString, ByteString> values, long revision, boolean stale) {
    this.values = values;
    this.revision = revision;
    this.stale = stale;
  }

  /** A revision of the store at which the keys had these values. */
  public long revision() {
    return revision;
  }

  /** True while no member answers. The cluster may have newer values then. */
  public boolean stale() {
    return stale;
  }

  /** The keys without the prefix, sorted. */
  public List<String> names() {
    return values.keySet().stream().map(ByteString::toStringUtf8).sorted().toList();
  }

  /** A value as text. */
  public Optional<String> get(String name) {
    return find(name).map(ByteString::toStringUtf8);
  }

  /** A copy of the bytes of a value. */
  public Optional<byte[]> bytes(String name) {
    return find(name).map(ByteString::toByteArray);
  }

  /**
   * Converts a value with Jackson. A name that ends in .json or .properties has that format, and
   * others are YAML. A String gets the text. Unknown fields are ignored, so that older programs can
   * read newer files. A constructor can refuse a value by throwing an exception.
   *
   * @throws IOException if the key is missing or its value is bad
   */
  public <T> T decode(String name, Class<T> type) throws IOException {
    String text = get(name).orElseThrow(() -> bad(name, "the key does not exist", null));
    if (type == String.class) {
      return type.cast(text);
    }
    T value;
    try {
      value = convert(name, text.startsWith("\uFEFF") ? text.substring(1) : text, type);
    } catch (JacksonException error) {
      throw bad(name, error.getOriginalMessage(), error);
    } catch (IllegalArgumentException error) {
      throw bad(name, error.getMessage(), error);
    }
    if (value == null) {
      throw bad(name, "the value is empty", null);
    }
    return value;
  }

  private Optional<ByteString> find(String name) {
    return Optional.ofNullable(values.get(ByteString.copyFromUtf8(name)));
  }

  private static <T> T convert(String name, String text, Class<T> type) throws IOException {
    String lower = name.toLowerCase(Locale.ROOT);
    if (!lower.endsWith(".properties")) {
      return (lower.endsWith(".json") ? JSON : YAML).readValue(text, type);
    }
    Properties properties = new Properties();
    properties.load(new StringReader(text));
    return JSON.convertValue(properties, type);
  }

  private static IOException bad(String name, String why, Exception cause) {
    return new IOException("\"" + name + "\": " + why, cause);
  }

  private static ObjectMapper configured(ObjectMapper mapper) {
    return mapper
        .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
        .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);
  }
}
