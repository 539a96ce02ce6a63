// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.exc.UnrecognizedPropertyException;
import com.fasterxml.jackson.dataformat.yaml.YAMLFactory;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import com.fasterxml.jackson.dataformat.yaml.YAMLParser;
import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.yaml.snakeyaml.error.MarkedYAMLException;

/** Converts a value to an application's type. The name of its key gives the format. */
final class Values {
  static final ObjectMapper JSON = configured(new ObjectMapper());
  private static final ObjectMapper YAML =
      configured(
          new YAMLMapper(
              YAMLFactory.builder()
                  .loaderOptions(YamlAliases.limits())
                  .enable(YAMLParser.Feature.EMPTY_STRING_AS_NULL)
                  .build()));

  private final boolean isJson;
  private final boolean isProperties;
  private final boolean strict;

  Values(String name, boolean strict) {
    isJson = name.toLowerCase(Locale.ROOT).endsWith(".json");
    isProperties = name.toLowerCase(Locale.ROOT).endsWith(".properties");
    this.strict = strict;
  }

  /** Reads UTF-8, UTF-16 with a byte order mark, and properties in ISO 8859-1. */
  String textOf(ByteString bytes) throws IOException {
    if (bytes.isValidUtf8()) {
      return bytes.toStringUtf8();
    }
    if (bytes.startsWith(ByteString.fromHex("fffe"))
        || bytes.startsWith(ByteString.fromHex("feff"))) {
      try {
        return StandardCharsets.UTF_16.newDecoder().decode(bytes.asReadOnlyByteBuffer()).toString();
      } catch (CharacterCodingException error) {
        throw new IOException("it is not valid UTF-16", error);
      }
    }
    if (!isProperties) {
      throw new IOException("it is not valid UTF-8");
    }
    String text = bytes.toString(StandardCharsets.ISO_8859_1);
    // ISO 8859-1 has no letters here, but the code pages of Windows do.
    if (text.chars().anyMatch(letter -> letter >= 0x80 && letter < 0xa0)) {
      throw new IOException("it is neither UTF-8 nor ISO 8859-1");
    }
    return text;
  }

  /** Returns at least one document. */
  <T> List<T> convert(String text, Class<T> type, boolean takesSeveral) throws IOException {
    JavaType target = JSON.constructType(type);
    List<String> documents = split(text.startsWith("\uFEFF") ? text.substring(1) : text, target);
    if (documents.size() > 1 && !takesSeveral) {
      throw new IOException(
          "it has " + documents.size() + " documents, which only decodeAll reads");
    }
    ObjectReader reader = (isJson || isProperties ? JSON : YAML).readerFor(type);
    if (strict) {
      reader = reader.with(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);
    }
    List<T> values = new ArrayList<>();
    for (String document : documents) {
      values.add(reader.readValue(document));
      if (strict) {
        Fields.checkPresent(reader.readTree(document), target, "");
      }
    }
    if (values.isEmpty() || values.contains(null)) {
      throw new IOException("the value is empty");
    }
    return values;
  }

  /** Names the field or the line. The libraries' own texts also quote the lines around it. */
  static String reasonOf(Exception error) {
    if (error instanceof MarkedYAMLException marked && marked.getProblemMark() != null) {
      return "line " + (marked.getProblemMark().getLine() + 1) + ": " + marked.getProblem();
    }
    if (error instanceof JsonMappingException misfit && !misfit.getPath().isEmpty()) {
      StringBuilder path = new StringBuilder();
      for (JsonMappingException.Reference step : misfit.getPath()) {
        String name = step.getFieldName();
        path.append(name == null ? "[" + step.getIndex() + "]" : "." + name);
      }
      boolean isUnknown = error instanceof UnrecognizedPropertyException;
      return Fields.named(path.toString())
          + (isUnknown ? " is unknown" : ": " + misfit.getOriginalMessage());
    }
    return error instanceof JacksonException other
        ? other.getOriginalMessage()
        : Causes.messageOf(error);
  }

  private List<String> split(String text, JavaType target) throws IOException {
    if (isJson) {
      return text.isBlank() ? List.of() : List.of(text);
    }
    return isProperties ? PropertyFiles.asJson(text, target) : YamlAliases.resolve(text);
  }

  private static ObjectMapper configured(ObjectMapper mapper) {
    return mapper
        .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
        .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
        .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
        .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
        .enable(JsonParser.Feature.STRICT_DUPLICATE_DETECTION)
        .registerModule(Scalars.module());
  }
}
