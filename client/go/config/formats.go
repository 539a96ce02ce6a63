// SPDX-License-Identifier: Apache-2.0

package config

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"path"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode/utf16"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// A document stores itself in what target points to.
type document func(target any) error

// A reading is one call of Decode or DecodeAll.
type reading struct {
	name                 string
	strict, takesSeveral bool
}

// The warnings so far. A program may decode a value for each of its requests.
var warned sync.Map

// tolerate is for a flaw that 0.2 has accepted. It logs, because a program may stop in OnError.
func (r reading) tolerate(flaw error) error {
	if r.strict {
		return flaw
	}
	if _, isKnown := warned.LoadOrStore([2]string{r.name, flaw.Error()}, true); !isKnown {
		slog.Warn("datum: Options.Strict would refuse a value", "name", r.name, "flaw", flaw)
	}
	return nil
}

// parse returns at least one document, or an error.
func (r reading) parse(value string) ([]document, error) {
	ending := strings.ToLower(path.Ext(r.name))
	text, err := textOf(value, ending == ".properties")
	if err != nil && ending == ".json" && json.Valid([]byte(value)) {
		text, err = value, r.tolerate(err)
	}
	if err != nil {
		return nil, err
	}
	var documents []document
	switch ending {
	case ".json":
		documents, err = r.parseJSON(text)
	case ".properties":
		documents, err = r.parseProperties(text)
	default:
		documents, err = r.parseYAML(text)
	}
	if err == nil && len(documents) == 0 {
		err = errors.New("the value is empty")
	}
	return documents, err
}

// textOf reads UTF-8, and UTF-16 with a byte order mark.
func textOf(value string, mayBeLatin1 bool) (string, error) {
	for mark, order := range map[string]binary.ByteOrder{"\xff\xfe": binary.LittleEndian, "\xfe\xff": binary.BigEndian} {
		if rest, has := strings.CutPrefix(value, mark); has {
			units := make([]uint16, (len(rest)+1)/2)
			_, err := binary.Decode([]byte(rest), order, units)
			letters := utf16.Decode(units)
			if err != nil || !slices.Equal(utf16.Encode(letters), units) {
				return "", errors.New("it is not valid UTF-16")
			}
			return string(letters), nil
		}
	}
	if utf8.ValidString(value) {
		return strings.TrimPrefix(value, "\ufeff"), nil
	}
	if !mayBeLatin1 {
		return "", errors.New("it is not valid UTF-8")
	}
	letters := make([]rune, len(value))
	for i := range letters {
		// ISO 8859-1 has no letters here, but the code pages of Windows do.
		if letters[i] = rune(value[i]); letters[i] >= 0x80 && letters[i] < 0xa0 {
			return "", errors.New("it is neither UTF-8 nor ISO 8859-1")
		}
	}
	return string(letters), nil
}

func (r reading) parseYAML(text string) ([]document, error) {
	var documents []document
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var root yaml.Node
		if err := decoder.Decode(&root); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, yamlSyntaxError(err, text)
		}
		if !isNull(root.Content[0]) {
			documents = append(documents, func(target any) error { return r.storeNode(&root, target) })
		}
	}
}

// firstSaysAll is true if the later documents would change nothing in a target of this type.
func firstSaysAll(documents []document, kind reflect.Type) bool {
	if kind == nil {
		return false
	}
	first, all := reflect.New(kind).Interface(), reflect.New(kind).Interface()
	return documents[0](first) == nil && !slices.ContainsFunc(documents, func(next document) bool {
		return next(all) != nil || !reflect.DeepEqual(first, all)
	})
}

func (r reading) storeNode(node *yaml.Node, target any) error {
	// This comes first, because it refuses aliases that have no end.
	if err := node.Decode(target); err != nil {
		return withoutValues(err, node)
	}
	return (&fit{tag: "yaml", strict: r.strict}).check(node, reflect.TypeOf(target), "")
}
