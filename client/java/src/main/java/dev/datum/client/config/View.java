// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/** The keys of the prefix at one revision. A view never changes. */
public final class View {
  final Map<ByteString, ByteString> values;
  private final long revision;
  private final boolean stale;
  private final boolean strict;
  private final long rollout;
  private final ReadKeys readKeys;

  View(Map<ByteString, ByteString> values, long revision, boolean stale, boolean strict) {
    this(values, revision, stale, strict, 0, new ReadKeys());
  }

  private View(
      Map<ByteString, ByteString> values,
      long revision,
      boolean stale,
      boolean strict,
      long rollout,
      ReadKeys readKeys) {
    this.values = values;
    this.revision = revision;
    this.stale = stale;
    this.strict = strict;
    this.rollout = rollout;
    this.readKeys = readKeys;
  }

  /** This view as the application gets it. */
  View shown(Map<ByteString, ByteString> values, long rollout, ReadKeys readKeys) {
    return new View(values, revision, stale, strict, rollout, readKeys);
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
      return new Values(name, strict).convert(bytes, type, takesSeveral);
    } catch (IOException | RuntimeException error) {
      throw bad(name, Values.reasonOf(error), error);
    }
  }

  private Optional<ByteString> find(String name) {
    readKeys.note(name, rollout != 0);
    return Optional.ofNullable(values.get(ByteString.copyFromUtf8(name)));
  }

  private static IOException bad(String name, String why, Exception cause) {
    return new IOException("\"" + name + "\": " + why, cause);
  }
}
