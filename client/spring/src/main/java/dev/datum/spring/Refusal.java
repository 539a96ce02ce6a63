// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.Objects;
import java.util.stream.Collectors;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.validation.BindValidationException;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.core.convert.ConversionFailedException;
import org.springframework.validation.FieldError;

/** Why the application refuses a snapshot. Spring's own texts quote values, and so secrets. */
final class Refusal extends RuntimeException {
  private static final long serialVersionUID = 1;

  Refusal(String reason, Throwable cause) {
    super(reason, cause);
  }

  /** `subject` is what has failed, such as a bean. */
  static Refusal of(String subject, RuntimeException error) {
    for (Throwable cause = error; cause != null; cause = cause.getCause()) {
      if (cause instanceof Refusal known) {
        return known;
      }
      if (cause instanceof BindException bind) {
        return new Refusal(reasonOf(bind), error);
      }
    }
    String text = NestedExceptionUtils.getMostSpecificCause(error).getMessage();
    return new Refusal(subject + ": " + text, error);
  }

  private static String reasonOf(BindException error) {
    if (error.getCause() instanceof BindValidationException invalid) {
      return invalid.getValidationErrors().getAllErrors().stream()
          .map(
              one ->
                  one.getObjectName()
                      + (one instanceof FieldError field ? "." + field.getField() : "")
                      + ": "
                      + Objects.requireNonNullElse(one.getDefaultMessage(), one.getCode()))
          .sorted()
          .collect(Collectors.joining("; "));
    }
    if (error.getCause() instanceof ConversionFailedException) {
      return error.getName() + " is no valid " + error.getTarget().getType();
    }
    return error.getName() + ": " + NestedExceptionUtils.getMostSpecificCause(error).getMessage();
  }
}
