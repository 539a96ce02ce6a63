// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * The views with which an application can start.
 *
 * <p>An application may bind long after it has opened, and so refuse a view that is saved already.
 * Therefore the view of the last run is kept in a second file when this run replaces it.
 */
final class Cache {
  /** A view as JSON, with bytes in base64. The Go library has the same format. */
  record CacheFile(byte[] prefix, long revision, List<CacheFile.Key> keys) {
    record Key(byte[] name, byte[] value) {}

    static final ObjectMapper JSON =
        new ObjectMapper()
            .disable(JsonGenerator.Feature.AUTO_CLOSE_TARGET)
            .enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES);
  }

  private final Options options;
  private final byte[] prefix;
  private final Path previousFile;
  private boolean hasReplaced;

  Cache(Options options) {
    this.options = options;
    prefix = options.prefix.getBytes(StandardCharsets.UTF_8);
    Path file = options.cacheFile;
    previousFile = file == null ? null : file.resolveSibling(file.getFileName() + ".previous");
  }

  /** Returns null if there is no file. */
  View newest() throws IOException {
    return read(options.cacheFile);
  }

  synchronized void save(View view) throws IOException {
    View old;
    try {
      old = hasReplaced ? null : newest();
    } catch (IOException nothingToKeep) {
      old = null;
    }
    if (old != null && !old.values.equals(view.values)) {
      write(previousFile, old);
      hasReplaced = true;
    }
    write(options.cacheFile, view);
  }

  /** Offers the saved views, and leaves the one that is accepted in the cache file. */
  synchronized void fallBack(Predicate<View> accepts) throws IOException {
    View newest = newest();
    View previous = newest == null || accepts.test(newest) ? null : read(previousFile);
    if (previous != null && accepts.test(previous)) {
      write(options.cacheFile, previous);
      hasReplaced = false;
      // Keep the refused view too, because another binding may accept only that one.
      write(previousFile, newest);
    }
  }

  private View read(Path path) throws IOException {
    if (path == null || !Files.exists(path)) {
      return null;
    }
    try {
      CacheFile saved = CacheFile.JSON.readValue(path.toFile(), CacheFile.class);
      if (saved == null || !Arrays.equals(saved.prefix, prefix)) {
        throw new IOException("it has no view of this prefix");
      }
      Map<ByteString, ByteString> values = new HashMap<>();
      for (CacheFile.Key key : saved.keys) {
        values.put(ByteString.copyFrom(key.name), ByteString.copyFrom(key.value));
      }
      return new View(values, saved.revision, true, options);
    } catch (IOException error) {
      throw new IOException("cannot use the cache file " + path + ": " + error.getMessage(), error);
    }
  }

  /** After a crash, the file is the old or the new one. */
  private void write(Path path, View view) throws IOException {
    List<CacheFile.Key> keys = new ArrayList<>();
    view.values.forEach(
        (name, value) -> keys.add(new CacheFile.Key(name.toByteArray(), value.toByteArray())));
    try {
      // Only its owner can read a temporary file.
      Path next = Files.createTempFile(path.getParent(), path.getFileName() + ".", ".tmp");
      try (FileOutputStream out = new FileOutputStream(next.toFile())) {
        CacheFile.JSON.writeValue(out, new CacheFile(prefix, view.revision(), keys));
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
