// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Predicate;

/**
 * The views with which an application can start.
 *
 * <p>An application may bind long after it has opened, and so refuse a view that is saved already.
 * Therefore the view of the last run is kept in a second file when this run replaces it.
 */
final class Cache {
  private final Options options;
  private final Path previousFile;
  private boolean hasReplaced;

  Cache(Options options) {
    this.options = options;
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
      CacheFile.write(previousFile, options.prefix, old);
      hasReplaced = true;
    }
    CacheFile.write(options.cacheFile, options.prefix, view);
  }

  /** Offers the saved views, and leaves the one that is accepted in the cache file. */
  synchronized void fallBack(Predicate<View> accepts) throws IOException {
    View newest = newest();
    View previous = newest == null || accepts.test(newest) ? null : read(previousFile);
    if (previous != null && accepts.test(previous)) {
      CacheFile.write(options.cacheFile, options.prefix, previous);
      hasReplaced = false;
      // Keep the refused view too, because another binding may accept only that one.
      CacheFile.write(previousFile, options.prefix, newest);
    }
  }

  private View read(Path path) throws IOException {
    boolean exists = path != null && Files.exists(path);
    return exists ? CacheFile.read(path, options.prefix, options.strict) : null;
  }
}
