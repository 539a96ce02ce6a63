// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** A view as JSON, with bytes in base64. The Go library has the same format. */
record CacheFile(byte[] prefix, long revision, List<Key> keys) {
  record Key(byte[] name, byte[] value) {}

  private static final ObjectMapper JSON =
      new ObjectMapper()
          .disable(JsonGenerator.Feature.AUTO_CLOSE_TARGET)
          .enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES);

  static View read(Path path, String prefix, boolean strict) throws IOException {
    try {
      CacheFile saved = JSON.readValue(path.toFile(), CacheFile.class);
      if (saved == null || !Arrays.equals(saved.prefix, prefix.getBytes(UTF_8))) {
        throw new IOException("it has no view of this prefix");
      }
      Map<ByteString, ByteString> values = new HashMap<>();
      for (Key key : saved.keys) {
        values.put(ByteString.copyFrom(key.name), ByteString.copyFrom(key.value));
      }
      return new View(values, saved.revision, true, strict);
    } catch (IOException error) {
      throw new IOException("cannot use the cache file " + path + ": " + error.getMessage(), error);
    }
  }

  /** After a crash, the file is the old or the new one. */
  static void write(Path path, String prefix, View view) throws IOException {
    List<Key> keys = new ArrayList<>();
    view.values.forEach(
        (name, value) -> keys.add(new Key(name.toByteArray(), value.toByteArray())));
    try {
      // Only its owner can read a temporary file.
      Path next = Files.createTempFile(path.getParent(), path.getFileName() + ".", ".tmp");
      try (FileOutputStream out = new FileOutputStream(next.toFile())) {
        JSON.writeValue(out, new CacheFile(prefix.getBytes(UTF_8), view.revision(), keys));
        out.getFD().sync();
        Files.move(next, path, StandardCopyOption.ATOMIC_MOVE);
      } finally {
        Files.deleteIfExists(next);
      }
    } catch (IOException error) {
      throw new IOException("cannot write the cache file " + path + ": " + error, error);
    }
  }
}
