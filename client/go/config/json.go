// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// A jsonTree has JSON as the nodes of YAML, so that one check serves all formats.
type jsonTree struct {
	reading
	text    string
	decoder *json.Decoder
	// Where each string begins and ends in the text.
	spans map[*yaml.Node][2]int
	flaws flaws
}

func (r reading) parseJSON(text string) ([]document, error) {
	if trimmed := strings.TrimSpace(text); trimmed == "" || trimmed == "null" {
		return nil, nil
	}
	// This also limits the depth.
	if err := json.Unmarshal([]byte(text), new(json.RawMessage)); err != nil {
		return nil, jsonSyntaxError(err, text)
	}
	tree := jsonTree{r, text, json.NewDecoder(strings.NewReader(text)), map[*yaml.Node][2]int{}, flaws{}}
	tree.decoder.UseNumber()
	root, err := tree.next()
	if err != nil {
		return nil, err
	}
	return []document{func(target any) error { return tree.store(root, target) }}, nil
}

func (t *jsonTree) next() (*yaml.Node, error) {
	before := int(t.decoder.InputOffset())
	token, err := t.decoder.Token()
	node := &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(token)}
	switch token := token.(type) {
	case nil:
		node.Tag = "!!null"
	case string:
		node.Tag = "!!str"
		t.spans[node] = [2]int{before + strings.IndexByte(t.text[before:], '"'), int(t.decoder.InputOffset())}
		if !utf8.ValidString(t.text[before:t.spans[node][1]]) {
			t.flaws[node] = notUTF8
		}
	case json.Delim:
		node.Kind = yaml.SequenceNode
		if token == '{' {
			node.Kind = yaml.MappingNode
		}
		err = t.fill(node)
	}
	return node, err
}

func (t *jsonTree) fill(node *yaml.Node) error {
	for values := map[string]*yaml.Node{}; t.decoder.More(); {
		inner, err := t.next()
		if err != nil {
			return err
		}
		if node.Kind == yaml.MappingNode && len(node.Content)%2 == 1 {
			key := node.Content[len(node.Content)-1]
			earlier := values[key.Value]
			if earlier != nil {
				if err := t.tolerate(misfit(key.Value, repeated)); err != nil {
					return err
				}
			}
			if earlier != nil && !reflect.DeepEqual(earlier, inner) {
				t.flaws[earlier] = repeated
			}
			if flaw := cmp.Or(t.flaws[inner], t.flaws[key], t.flaws[earlier]); flaw != "" {
				t.flaws[inner] = flaw
			}
			values[key.Value] = inner
		}
		node.Content = append(node.Content, inner)
	}
	_, err := t.decoder.Token()
	return err
}

func (t *jsonTree) store(root *yaml.Node, target any) error {
	found := fit{tag: "json", strict: t.strict, flaws: t.flaws}
	if err := found.check(root, reflect.TypeOf(target), ""); err != nil {
		return err
	}
	// encoding/json reads a duration only as its nanoseconds.
	slices.SortFunc(found.durations, func(a, b *yaml.Node) int { return cmp.Compare(t.spans[a][0], t.spans[b][0]) })
	var text []byte
	done := 0
	for _, node := range found.durations {
		duration, err := time.ParseDuration(node.Value)
		if err != nil {
			return fmt.Errorf("line %d: %w", lineAt(t.text, t.spans[node][0]), withoutValues(err, root))
		}
		text = strconv.AppendInt(append(text, t.text[done:t.spans[node][0]]...), int64(duration), 10)
		done = t.spans[node][1]
	}
	return withoutValues(json.Unmarshal(append(text, t.text[done:]...), target), root)
}
