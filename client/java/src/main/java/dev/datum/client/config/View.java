// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The keys of the prefix at one revision. A view never changes. */
public final class View {
  final Map<ByteString, ByteString> values;
  private final long revision;
  private final boolean stale;
  private final Options options;
  private final long rollout;
  private final ReadKeys readKeys;

  View(Map<ByteString, ByteString> values, long revision, boolean stale, Options options) {
    this(values, revision, stale, options, 0, new ReadKeys());
  }

  private View(
      Map<ByteString, ByteString> values,
      long revision,
      boolean stale,
      Options options,
      long rollout,
      ReadKeys readKeys) {
    this.values = values;
    this.revision = revision;
    this.stale = stale;
    this.options = options;
    this.rollout = rollout;
    this.readKeys = readKeys;
  }

  /** This view as the application gets it. */
  View shown(Map<ByteString, ByteString> values, long rollout, ReadKeys readKeys) {
    return new View(values, revision, stale, options, rollout, readKeys);
  }

  /** The names whose values differ, sorted. `earlier` may be null. */
  List<String> changesSince(View earlier) {
    Map<ByteString, ByteString> before = earlier == null ? Map.of() : earlier.values;
    return Stream.concat(before.keySet().stream(), values.keySet().stream())
        .filter(name -> !Objects.equals(before.get(name), values.get(name)))
        .map(ByteString::toStringUtf8)
        .distinct()
        .sorted()
        .toList();
  }

  /** The id of the rollout whose values lie over the stored keys, or 0. Do not save them. */
  public long rollout() {
    return rollout;
  }

  /** A revision of the store at which the keys had these values, apart from a trial. */
  public long revision() {
    return revision;
  }

  /** True while no cluster in charge answers, also if the view is from a standby. */
  public boolean stale() {
    return stale;
  }

  /** The keys without the prefix, sorted. */
  public List<String> names() {
    readKeys.noteAll(rollout != 0);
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
   * Opens a sealed value with {@link Options#identityFile}. The other methods return the
   * ciphertext, and so does the cache file.
   *
   * @throws IOException if the key or the identity is missing, if the value is not sealed or is
   *     damaged, or if it is sealed for other identities
   */
  public byte[] secret(String name) throws IOException {
    ByteString sealed = find(name).orElseThrow(() -> bad(name, "the key does not exist", null));
    try {
      return options.secrets.open(name, sealed);
    } catch (IOException error) {
      throw bad(name, error.getMessage(), error);
    }
  }

  /** Like {@link #secret} for each name that begins with `folder`. The result leaves that out. */
  public SortedMap<String, byte[]> secrets(String folder) throws IOException {
    SortedMap<String, byte[]> all = new TreeMap<>();
    for (String name : values.keySet().stream().map(ByteString::toStringUtf8).sorted().toList()) {
      if (name.startsWith(folder)) {
        all.put(name.substring(folder.length()), secret(name));
      }
    }
    return all;
  }

  /**
   * Converts a value with Jackson. A name that ends in .json or .properties has that format, and
   * others are YAML. A String gets the text. Without {@link Options#strict}, unknown fields are
   * ignored, so that older programs can read newer files. A record's missing number is an error. A
   * constructor can refuse a value by throwing an exception.
   *
   * @throws IOException if the key is missing, or its value is bad or has several documents
   */
  public <T> T decode(String name, Class<T> type) throws IOException {
    return convert(name, type, false).get(0);
  }

  /** Like {@link #decode}, for each document of a value. It leaves out empty ones. */
  public <T> List<T> decodeAll(String name, Class<T> type) throws IOException {
    return convert(name, type, true);
  }

  private <T> List<T> convert(String name, Class<T> type, boolean takesSeveral) throws IOException {
    ByteString bytes = find(name).orElseThrow(() -> bad(name, "the key does not exist", null));
    try {
      return new Values(name, options.strict).convert(bytes, type, takesSeveral);
    } catch (IOException | RuntimeException error) {
      throw bad(name, ParserErrors.reasonOf(error), ParserErrors.causeOf(error));
    }
  }

  private Optional<ByteString> find(String name) {
    readKeys.note(name, rollout != 0);
    return Optional.ofNullable(stored(name));
  }

  ByteString stored(String name) {
    return values.get(ByteString.copyFromUtf8(name));
  }

  private static IOException bad(String name, String why, Throwable cause) {
    return new IOException("\"" + name + "\": " + why, cause);
  }
}
