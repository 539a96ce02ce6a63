// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The last good value that was read from the views of a {@link Config}.
 *
 * @param <T> the type of the value
 */
public final class Binding<T> implements Supplier<T> {
  /**
   * Makes a value of a view. It refuses the view by throwing an exception.
   *
   * @param <T> the type of the value
   */
  public interface Reader<T> {
    /** To keep several keys consistent, read them into one object. */
    T read(View view) throws Exception;
  }

  private final Reader<T> reader;
  private final Consumer<T> onChange;
  private volatile T value;
  private volatile Throwable error;
  // What onChange has thrown for the newest view.
  private volatile Throwable changeError;

  Binding(Reader<T> reader, Consumer<T> onChange) {
    this.reader = reader;
    this.onChange = onChange;
  }

  /**
   * Returns the last good value.
   *
   * @throws IllegalStateException if there was none yet. It names the cause
   */
  @Override
  public T get() {
    Throwable cause = error;
    T good = value;
    if (good == null) {
      throw new IllegalStateException("no good value yet: " + cause.getMessage(), cause);
    }
    return good;
  }

  /** Returns what the reader or onChange has thrown for the newest view, if anything. */
  public Optional<Throwable> refusal() {
    return Optional.ofNullable(error).or(() -> Optional.ofNullable(changeError));
  }

  /** Takes the value of an older view. The refusal of the newest one stays. */
  boolean beginWith(View saved, Consumer<Throwable> onError) {
    T first;
    try {
      first = Objects.requireNonNull(reader.read(saved));
    } catch (Throwable refusal) {
      return false;
    }
    take(first, onError);
    return true;
  }

  /** Returns false if the reader refuses the view. */
  boolean update(View view, Consumer<Throwable> onError) {
    T next;
    try {
      next = Objects.requireNonNull(reader.read(view), "the reader has returned null");
    } catch (Throwable refusal) {
      // A change of another key must not report the same value again.
      boolean isNew = error == null || !error.toString().equals(refusal.toString());
      error = refusal;
      if (isNew) {
        onError.accept(refusal);
      }
      return false;
    }
    take(next, onError);
    error = null;
    return true;
  }

  private void take(T next, Consumer<Throwable> onError) {
    T before = value;
    value = next;
    changeError = null;
    try {
      if (!next.equals(before)) {
        onChange.accept(next);
      }
    } catch (Throwable failure) {
      changeError = failure;
      onError.accept(failure);
    }
  }
}
