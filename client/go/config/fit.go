// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/big"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// Up to here, a float64 has each whole number.
const exactFloatMax = 1 << 53

// Flaws are errors only in the nodes that the program reads.
type flaws map[*yaml.Node]string

const (
	notUTF8  = "is not valid UTF-8"
	repeated = "occurs twice"
)

var (
	durationType = reflect.TypeFor[time.Duration]()
	longInteger  = regexp.MustCompile(`^-?\d{16,}$`)
)

// A fit compares a document with its target's type, and finds what the libraries would round, drop
// or leave zero without a word.
type fit struct {
	// "json" or "yaml".
	tag    string
	strict bool
	flaws  flaws
	// The strings that it has found in place of a time.Duration.
	durations []*yaml.Node
}

type field struct {
	name    string
	kind    reflect.Type
	options []string
}

func isNull(node *yaml.Node) bool { return node.ShortTag() == "!!null" }

func withoutPointers(kind reflect.Type) reflect.Type {
	for kind.Kind() == reflect.Pointer {
		kind = kind.Elem()
	}
	return kind
}

func readsItself(kind reflect.Type, tag string) bool {
	target := reflect.New(kind)
	_, readsText := target.Interface().(encoding.TextUnmarshaler)
	if tag == "json" {
		_, readsJSON := target.Interface().(json.Unmarshaler)
		return readsText || readsJSON
	}
	return readsText || target.MethodByName("UnmarshalYAML").IsValid() || kind == reflect.TypeFor[yaml.Node]()
}

// fieldsOf lists a struct's own fields before embedded ones. rest is the type of the values of an
// inline map, or nil. outer are the structs that embed this one.
func fieldsOf(kind reflect.Type, tag string, outer ...reflect.Type) (fields []field, rest reflect.Type) {
	if slices.Contains(outer, kind) {
		return nil, nil
	}
	var embedded []field
	for declared := range kind.Fields() {
		text := declared.Tag.Get(tag)
		words, inner := strings.Split(text, ","), withoutPointers(declared.Type)
		name, isInline := strings.ToLower(declared.Name), slices.Contains(words[1:], "inline")
		if tag == "json" {
			name, isInline = declared.Name, declared.Anonymous && words[0] == "" && inner.Kind() == reflect.Struct
		}
		switch {
		case text == "-" || !declared.IsExported() && !declared.Anonymous:
		case isInline && inner.Kind() == reflect.Map:
			rest = inner.Elem()
		case isInline && inner.Kind() == reflect.Struct:
			more, _ := fieldsOf(inner, tag, append(outer, kind)...)
			embedded = append(embedded, more...)
		default:
			fields = append(fields, field{cmp.Or(words[0], name), declared.Type, words[1:]})
		}
	}
	return append(fields, embedded...), rest
}

// entriesOf returns the values of a mapping, or of a list of mappings, with those that they merge.
func entriesOf(node *yaml.Node) map[string]*yaml.Node {
	node = cmp.Or(node.Alias, node)
	entries, own := map[string]*yaml.Node{}, map[string]*yaml.Node{}
	for i, inner := range slices.Backward(node.Content) {
		if node.Kind == yaml.SequenceNode {
			maps.Copy(entries, entriesOf(inner))
		} else if i%2 == 0 && inner.Tag == "!!merge" {
			maps.Copy(entries, entriesOf(node.Content[i+1]))
		} else if i%2 == 0 {
			own[cmp.Or(inner.Alias, inner).Value] = node.Content[i+1]
		}
	}
	maps.Copy(entries, own)
	return entries
}

func misfit(path, cause string) error {
	if path == "" {
		return fmt.Errorf("the value %s", cause)
	}
	return fmt.Errorf("the field %s %s", strings.TrimPrefix(path, "."), cause)
}

func (f *fit) check(node *yaml.Node, kind reflect.Type, path string) error {
	if node.Kind == yaml.DocumentNode {
		node = node.Content[0]
	}
	node, kind = cmp.Or(node.Alias, node), withoutPointers(kind)
	switch shape := kind.Kind(); {
	case f.flaws[node] == notUTF8:
		return misfit(path, notUTF8)
	case readsItself(kind, f.tag):
	case node.Kind == yaml.ScalarNode:
		return f.checkScalar(node, kind, path)
	case node.Kind == yaml.MappingNode && shape == reflect.Struct:
		fields, rest := fieldsOf(kind, f.tag)
		return f.checkMapping(entriesOf(node), fields, rest, path)
	case node.Kind == yaml.MappingNode && shape == reflect.Map:
		for pair := range slices.Chunk(node.Content, 2) {
			if isNull(pair[0]) && kind.Key().Kind() != reflect.Interface {
				return misfit(path, "has a key that means null. Put it in quotes")
			}
		}
		return f.checkMapping(entriesOf(node), nil, kind.Elem(), path)
	case node.Kind == yaml.MappingNode && shape == reflect.Interface:
		return f.checkMapping(entriesOf(node), nil, kind, path)
	case node.Kind == yaml.SequenceNode && shape == reflect.Array && len(node.Content) > kind.Len():
		return misfit(path, fmt.Sprintf("has more than %d items", kind.Len()))
	case node.Kind == yaml.SequenceNode && (shape == reflect.Slice || shape == reflect.Array):
		return f.checkItems(node.Content, kind.Elem(), path)
	case node.Kind == yaml.SequenceNode && shape == reflect.Interface:
		return f.checkItems(node.Content, kind, path)
	}
	return nil
}

func (f *fit) checkScalar(node *yaml.Node, kind reflect.Type, path string) error {
	zero := reflect.Zero(kind)
	switch tag := node.ShortTag(); {
	case !strings.HasPrefix(tag, "!!"):
		return misfit(path, "has a tag that nobody reads. Put a text that begins with ! in quotes")
	case kind.Kind() == reflect.Float32:
		if number, _ := strconv.ParseFloat(node.Value, 64); math.IsInf(float64(float32(number)), 0) {
			return misfit(path, "is too large")
		}
	case kind == durationType && tag == "!!str":
		f.durations = append(f.durations, node)
	case (zero.CanInt() || zero.CanUint()) && tag == "!!float":
		var number float64
		if node.Decode(&number) != nil || number != math.Trunc(number) || math.Abs(number) >= exactFloatMax && !isExact(node, kind) {
			return misfit(path, "needs a whole number that fits its type")
		}
	case kind.Kind() == reflect.Interface && (f.tag == "json" || tag == "!!float") && tag != "!!str" && longInteger.MatchString(node.Value):
		if number, _ := strconv.ParseFloat(node.Value, 64); strconv.FormatFloat(number, 'f', 0, 64) != node.Value {
			return misfit(path, "would lose digits as a float64")
		}
	}
	return nil
}

// isExact is true if a number such as 1e18 becomes an integer of this type without rounding.
func isExact(node *yaml.Node, kind reflect.Type) bool {
	written, isNumber := new(big.Rat).SetString(node.Value)
	read := reflect.New(kind)
	return isNumber && node.Decode(read.Interface()) == nil && written.RatString() == fmt.Sprintf("%d", read.Elem().Interface())
}

func (f *fit) checkItems(items []*yaml.Node, kind reflect.Type, path string) error {
	canBeNil := slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Interface, reflect.Map, reflect.Slice}, kind.Kind())
	for i, item := range items {
		place := fmt.Sprintf("%s[%d]", path, i)
		if isNull(item) && !canBeNil && !readsItself(kind, f.tag) {
			return misfit(place, "has no value")
		}
		if err := f.check(item, kind, place); err != nil {
			return err
		}
	}
	return nil
}

func (f *fit) checkMapping(entries map[string]*yaml.Node, fields []field, rest reflect.Type, path string) error {
	given := map[string]*yaml.Node{}
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		at := slices.IndexFunc(fields, func(known field) bool { return known.name == name })
		if at < 0 && f.tag == "json" {
			at = slices.IndexFunc(fields, func(known field) bool { return strings.EqualFold(known.name, name) })
		}
		var err error
		switch place := path + "." + name; {
		case at >= 0 && f.flaws[entries[name]] == repeated,
			at >= 0 && given[fields[at].name] != nil && (f.strict || !reflect.DeepEqual(given[fields[at].name], entries[name])):
			err = misfit(place, repeated)
		case at >= 0:
			if !isNull(entries[name]) {
				given[fields[at].name] = entries[name]
			}
			if !slices.Contains(fields[at].options, "string") {
				err = f.check(entries[name], fields[at].kind, place)
			}
		case rest != nil:
			err = f.check(entries[name], rest, place)
		case f.strict && entries[name].Kind == yaml.ScalarNode && entries[name].Value == "":
			// The name may be the rest of a password, after a comma or a line end.
			err = misfit(path+".***", "is unknown, and has no value")
			if line := entries[name].Line; line > 0 {
				err = fmt.Errorf("line %d: %w", line, err)
			}
		case f.strict:
			err = misfit(place, "is unknown")
		}
		if err != nil {
			return err
		}
	}
	for _, known := range fields {
		isOptional := known.kind.Kind() == reflect.Pointer || slices.Contains(known.options, "omitempty")
		if f.strict && given[known.name] == nil && !isOptional {
			return misfit(path+"."+known.name, "is missing")
		}
	}
	return nil
}
