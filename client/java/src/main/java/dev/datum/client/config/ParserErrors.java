// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.exc.UnrecognizedPropertyException;
import com.fasterxml.jackson.databind.exc.ValueInstantiationException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.yaml.snakeyaml.error.MarkedYAMLException;

/**
 * For frameworks: says what a parser has refused, and where. The parsers' own messages quote the
 * value, which may be a password.
 */
public final class ParserErrors {
  // A value may have quotes itself, so a quotation lasts to the last one.
  private static final Pattern QUOTATION =
      Pattern.compile(
          "(?s)\".*\"|(?<=token |character |value |Text )\\(?'.*'( \\(code [^)]*\\)\\))?"
              + "|(?<=value |number |Number value )\\(?-?\\d[\\d.eE+-]*\\)?|(?<=problem: ).*");
  private static final Pattern FOUND =
      Pattern.compile("(?s)(?<=found|character):? ('[^<\\\\]'|\\S{1,2}\\(\\d+\\))|(?<=found): .*");

  private ParserErrors() {}

  /** Names the field or the line. Do not log the error itself, nor keep it as a cause. */
  public static String reasonOf(Exception error) {
    if (error instanceof MarkedYAMLException marked && marked.getProblemMark() != null) {
      return "line " + (marked.getProblemMark().getLine() + 1) + ": " + ofYaml(marked.getProblem());
    }
    if (!(error instanceof JacksonException jackson)) {
      return masked(Causes.messageOf(error));
    }
    // The application's own constructor chooses its words.
    boolean isOwn = error instanceof ValueInstantiationException && causeOf(error) != null;
    String text = isOwn ? jackson.getOriginalMessage() : masked(jackson.getOriginalMessage());
    if (error instanceof JsonMappingException misfit && !misfit.getPath().isEmpty()) {
      StringBuilder path = new StringBuilder();
      for (JsonMappingException.Reference step : misfit.getPath()) {
        String name = step.getFieldName();
        path.append(name == null ? "[" + step.getIndex() + "]" : "." + name);
      }
      boolean isUnknown = error instanceof UnrecognizedPropertyException;
      return Fields.named(path.toString()) + (isUnknown ? " is unknown" : ": " + text);
    }
    boolean hasLine = !(error instanceof JsonMappingException) && jackson.getLocation() != null;
    return hasLine ? "line " + jackson.getLocation().getLineNr() + ": " + text : text;
  }

  /** Returns what a constructor of the application has thrown, or null. */
  static Throwable causeOf(Exception error) {
    return error instanceof ValueInstantiationException failed
            && !failed.getType().getRawClass().getName().startsWith("java.")
        ? error.getCause()
        : null;
  }

  private static String masked(String text) {
    return QUOTATION.matcher(String.valueOf(text)).replaceAll("***");
  }

  /** A password that begins with ! or * is taken for the name of a tag or an alias. */
  private static String ofYaml(String problem) {
    Matcher name = Pattern.compile("undefined alias|\\btag\\b").matcher(problem);
    if (!name.find()) {
      return FOUND.matcher(problem).replaceAll(" ***");
    }
    return name.group().equals("tag")
        ? "it has a tag that nobody reads. Put a text that begins with ! in quotes"
        : "found undefined alias. Put a text that begins with * in quotes";
  }
}
