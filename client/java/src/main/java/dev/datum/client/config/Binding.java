// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import java.util.Arrays;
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
  // An onChange that has failed may have done half of its work, so the next value is always given.
  private boolean hasChangeFailed;
  // The last good value without a trial.
  private T good;
  // The application may have a value of a trial, also after that trial if onChange has failed.
  private volatile boolean hasTrial;
  // Runs at each get(), and is told whether the value is from a trial.
  private volatile Consumer<Boolean> onGet = isTrial -> {};

  Binding(Reader<T> reader, Consumer<T> onChange) {
    this.reader = reader;
    this.onChange = onChange;
  }

  /**
   * Returns the last good value. While onChange runs, that is the value which onChange has got.
   *
   * @throws IllegalStateException if there was none yet. It names the cause
   */
  @Override
  public T get() {
    onGet.accept(hasTrial);
    Throwable cause = error;
    T last = value;
    if (last == null) {
      throw new IllegalStateException("no good value yet: " + cause.getMessage(), cause);
    }
    return last;
  }

  /** Returns what the reader or onChange has thrown for the newest view, if anything. */
  public Optional<Throwable> refusal() {
    return Optional.ofNullable(error);
  }

  void tellGets(Consumer<Boolean> listener) {
    onGet = listener;
  }

  /** True if the binding has no good value, so it could not return from a trial. */
  boolean cannotTry() {
    return good == null && error != null && !hasTrial;
  }

  boolean mustReturn() {
    return hasTrial && good != null;
  }

  /** Takes the value of an older view. The refusal of the newest one stays. */
  boolean beginWith(View saved) {
    return refusalOf(saved, reader) == null;
  }

  /** Returns false if the reader or onChange refuses the view. */
  boolean update(View view, Consumer<Throwable> onError) {
    Throwable refusal = refusalOf(view, reader);
    // A change of another key must not report the same value again.
    boolean isNew = refusal != null && !refusal.toString().equals(String.valueOf(error));
    error = refusal;
    if (view.rollout() != 0) {
      hasTrial = true;
    } else if (refusal != null && (value != good || mustReturn())) {
      refusalOf(view, any -> good);
      value = good;
    }
    if (isNew) {
      onError.accept(refusal);
    }
    return refusal == null;
  }

  /** Equal maps may have another order, which matters for rules that are tried one by one. */
  private static boolean isReordered(Object before, Object next) {
    String identity = "@\\p{XDigit}+\\b";
    String was = String.valueOf(before.toString()).replaceAll(identity, "");
    String is = String.valueOf(next.toString()).replaceAll(identity, "");
    return !was.equals(is)
        && Arrays.equals(was.chars().sorted().toArray(), is.chars().sorted().toArray());
  }

  private Throwable refusalOf(View view, Reader<T> source) {
    T before = value;
    try {
      T next = Objects.requireNonNull(source.read(view), "the reader has returned null");
      // onChange may wake another thread, which then calls get().
      value = next;
      if (hasChangeFailed || !next.equals(before) || isReordered(before, next)) {
        hasChangeFailed = true;
        onChange.accept(next);
        hasChangeFailed = false;
      }
      if (view.rollout() == 0) {
        good = next;
        hasTrial = false;
      }
      return null;
    } catch (Throwable refusal) {
      value = before;
      return refusal;
    }
  }
}
