// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.validation.BindValidationException;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.core.convert.ConversionFailedException;
import org.springframework.validation.FieldError;

/** Says why the application refuses a snapshot, without the secrets that Spring's errors quote. */
final class Refusal extends RuntimeException {
  private static final long serialVersionUID = 1;

  // False if the message is only the subject, and the cause has the reason.
  private final boolean hasReason;

  Refusal(String reason, Throwable cause) {
    this(reason, cause, true);
  }

  private Refusal(String message, Throwable cause, boolean hasReason) {
    super(message, cause);
    this.hasReason = hasReason;
  }

  /** Wraps the error, unless a refusal has caused it. `subject` names what has failed. */
  static Refusal of(String subject, RuntimeException error) {
    return Objects.requireNonNullElse(
        find(Refusal.class, error), new Refusal(subject, error, false));
  }

  /** Returns the text for the report. `mask` removes secrets from the messages of other code. */
  String reason(UnaryOperator<String> mask) {
    if (hasReason) {
      return getMessage();
    }
    Throwable root = NestedExceptionUtils.getMostSpecificCause(getCause());
    String text = mask.apply(Objects.toString(root.getMessage(), root.getClass().getName()));
    BindException error = find(BindException.class, getCause());
    if (error == null) {
      return getMessage() + ": " + text;
    }
    if (error.getCause() instanceof BindValidationException invalid) {
      return invalid.getValidationErrors().getAllErrors().stream()
          .map(
              one ->
                  one.getObjectName()
                      + (one instanceof FieldError field ? "." + field.getField() : "")
                      + ": "
                      + mask.apply(Objects.toString(one.getDefaultMessage(), one.getCode())))
          .sorted()
          .collect(Collectors.joining("; "));
    }
    if (error.getCause() instanceof ConversionFailedException) {
      return error.getName() + " is no valid " + error.getTarget().getType();
    }
    return error.getName() + ": " + text;
  }

  private static <T> T find(Class<T> type, Throwable error) {
    while (error != null && !type.isInstance(error)) {
      error = error.getCause();
    }
    return type.cast(error);
  }
}
