// SPDX-License-Identifier: Apache-2.0

package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

var quotation = regexp.MustCompile("(?s)`.*?` into|`[^`]*`|" + `"(\\.|[^"\\])*"|\B'[^' ]+'\B`)

// withoutValues removes from the error of a parser what that has quoted of the document. Errors go
// into logs and reports, and any value may be a password.
func withoutValues(err error, document *yaml.Node) error {
	if err == nil {
		return nil
	}
	if misfit, is := errors.AsType[*json.UnmarshalTypeError](err); is {
		misfit.Value, _, _ = strings.Cut(misfit.Value, " ")
		return err
	}
	names, values, text := map[string]bool{}, []string{}, err.Error()
	var visit func(node *yaml.Node)
	visit = func(node *yaml.Node) {
		// What looks like a tag may be a password that begins with !.
		for _, value := range []string{node.Value, node.Tag} {
			if len(value) >= 4 && !strings.HasPrefix(value, "!!") && strings.Contains(text, value) {
				values = append(values, value)
				if node.Line > 0 && !strings.Contains(text, "line ") {
					text = fmt.Sprintf("line %d: %s", node.Line, text)
				}
			}
		}
		for i, inner := range node.Content {
			if node.Kind == yaml.MappingNode && i%2 == 0 && !isNull(node.Content[i+1]) {
				names[inner.Value] = true
			} else {
				visit(inner)
			}
		}
	}
	visit(document)
	text = quotation.ReplaceAllStringFunc(withoutParts(text, values), func(quoted string) string {
		if strings.HasSuffix(quoted, " into") {
			return "*** into"
		} else if names[quoted[1:len(quoted)-1]] {
			return quoted
		}
		return "***"
	})
	return reworded(err, text)
}

// yamlSyntaxError keeps the signs that the parser has expected. Only a wrong alias is quoted there.
func yamlSyntaxError(err error, text string) error {
	alias, isUnknown := strings.CutPrefix(err.Error(), "yaml: unknown anchor '")
	if !isUnknown {
		return err
	}
	line := lineAt(text, strings.Index(text, "*"+strings.TrimSuffix(alias, "' referenced")))
	return fmt.Errorf("line %d: unknown anchor. Put a text that begins with * in quotes", line)
}

func jsonSyntaxError(err error, text string) error {
	syntax, is := errors.AsType[*json.SyntaxError](err)
	if !is {
		return err
	}
	cause := regexp.MustCompile(`'(\\.[^']*|.)' `).ReplaceAllString(err.Error(), "")
	return reworded(err, fmt.Sprintf("line %d: %s", lineAt(text, int(syntax.Offset)-1), cause))
}

func lineAt(text string, offset int) int { return 1 + strings.Count(text[:max(offset, 0)], "\n") }

// A maskedError has another text than its cause, which errors.Is and errors.As still find.
type maskedError struct {
	text  string
	cause error
}

func (e maskedError) Error() string { return e.text }
func (e maskedError) Unwrap() error { return e.cause }

func reworded(err error, text string) error {
	if text == err.Error() {
		return err
	}
	return maskedError{text, err}
}

// withoutParts leaves the shortest parts in, which would match all over the text.
func withoutParts(text string, parts []string) string {
	// One part may contain another.
	slices.SortFunc(parts, func(a, b string) int { return len(b) - len(a) })
	for _, part := range parts {
		if len(part) >= 4 {
			text = strings.ReplaceAll(text, part, "***")
		}
	}
	return text
}
