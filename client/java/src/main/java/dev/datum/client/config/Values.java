// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonNode;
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

/** Converts a value to an application's type. The name of its key gives the format. */
final class Values {
  static final ObjectMapper JSON = configured(new ObjectMapper());
  private static final char BAD_BYTE = 0xfffd;
  private static final ObjectMapper YAML =
      configured(
          new YAMLMapper(
              YAMLFactory.builder()
                  .loaderOptions(YamlAliases.limits())
                  .enable(YAMLParser.Feature.EMPTY_STRING_AS_NULL)
                  .build()));

  private final String name;
  private final boolean isJson;
  private final boolean isProperties;
  private final boolean strict;

  Values(String name, boolean strict) {
    this.name = name;
    isJson = name.toLowerCase(Locale.ROOT).endsWith(".json");
    isProperties = name.toLowerCase(Locale.ROOT).endsWith(".properties");
    this.strict = strict;
  }

  /** Reads UTF-8, UTF-16 with a byte order mark, and properties in ISO 8859-1. */
  private String textOf(ByteString bytes) throws IOException {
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
  <T> List<T> convert(ByteString bytes, Class<T> type, boolean takesSeveral) throws IOException {
    if (type == String.class) {
      return List.of(type.cast(textOf(bytes)));
    }
    JavaType target = JSON.constructType(type);
    Flaws flaws = new Flaws(name, target, strict);
    ObjectReader reader = (isJson || isProperties ? JSON : YAML).readerFor(type);
    if (strict) {
      reader = reader.with(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);
    }
    String text;
    String badEncoding = null;
    try {
      text = textOf(bytes);
    } catch (IOException error) {
      // The bad bytes may be in a comment, or in a field that the type ignores.
      text = bytes.toStringUtf8();
      badEncoding = error.getMessage();
      if (text.indexOf(BAD_BYTE) == 0) {
        throw error;
      }
    }
    List<String> documents = split(text.replaceFirst("^\uFEFF", ""), target, takesSeveral, flaws);
    for (String document : badEncoding == null ? List.<String>of() : documents) {
      JsonNode read = Fields.keepRead(reader.readTree(document), target);
      flaws.found(badEncoding, read.toString().indexOf(BAD_BYTE) < 0);
    }
    if (documents.size() > 1 && !takesSeveral) {
      JsonNode first = reader.readTree(documents.get(0));
      for (String document : documents.subList(1, documents.size())) {
        JsonNode read = Fields.keepRead(reader.readTree(document), target);
        boolean addsNothing = read.isObject() && first.properties().containsAll(read.properties());
        flaws.found(several(documents), addsNothing);
      }
      documents = documents.subList(0, 1);
    }
    List<T> values = new ArrayList<>();
    for (String document : documents) {
      values.add(read(reader, document, flaws));
      if (strict) {
        Fields.checkPresent(reader.readTree(document), target, "");
      }
    }
    if (values.isEmpty() || values.contains(null)) {
      throw new IOException("the value is empty");
    }
    return values;
  }

  private static <T> T read(ObjectReader reader, String document, Flaws flaws) throws IOException {
    try {
      return reader.with(DeserializationFeature.FAIL_ON_NUMBERS_FOR_ENUMS).readValue(document);
    } catch (UnrecognizedPropertyException error) {
      String name = error.getPropertyName();
      JsonNode value = reader.readTree(document).findPath(name);
      if (!value.isNull() && !"".equals(value.textValue())) {
        throw error;
      }
      // The name may be the rest of a password, after a comma or a line end.
      String reason = ParserErrors.reasonOf(error).replace(name + " is unknown", "*** is unknown");
      throw new IOException(reason + ", and has no value");
    } catch (JsonMappingException error) {
      T value = reader.readValue(document);
      // The strict mode of 0.3 has accepted a number for an enum.
      flaws.warn("Check", ParserErrors.reasonOf(error));
      return value;
    }
  }

  static String several(List<?> documents) {
    return "it has " + documents.size() + " documents, which only decodeAll reads";
  }

  private List<String> split(String text, JavaType target, boolean takesSeveral, Flaws flaws)
      throws IOException {
    if (isProperties) {
      return new PropertyFiles(flaws).asJson(text, target, takesSeveral);
    }
    if (!isJson) {
      return new YamlAliases(flaws).resolve(text);
    }
    try (JsonParser parser = JSON.createParser(text)) {
      if (parser.nextToken() == null) {
        return List.of();
      }
      flaws.findRepeats(parser);
      return List.of(text);
    }
  }

  private static ObjectMapper configured(ObjectMapper mapper) {
    return mapper
        .setDefaultLeniency(false)
        .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
        .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
        .addHandler(new Scalars.EnumsLikeBooleans())
        .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
        .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
        .registerModule(Scalars.module());
  }
}
