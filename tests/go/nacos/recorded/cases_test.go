// SPDX-License-Identifier: Apache-2.0

package recorded

import (
	"regexp"
	"slices"
	"strings"
)

type parameter struct{ name, value string }

type request struct {
	method, path, label string
	parameters          []parameter
	onlyOwn             bool
}

// A testCase is one variant of a request. The variant "plain" comes first.
type testCase struct {
	route, variant string
	request
	before, after []request
}

func (c testCase) name() string { return c.route + " | " + c.variant }

func parseSteps(text string) (steps []request) {
	for step := range strings.SplitSeq(text, ";") {
		words := strings.Fields(step)
		if len(words) == 0 {
			continue
		}
		r := request{method: words[0], path: words[1]}
		for _, word := range words[2:] {
			if name, value, is := strings.Cut(word, "="); is {
				r.parameters = append(r.parameters, parameter{name, value})
			} else if word == "~" {
				r.onlyOwn = true
			} else {
				r.label = word
			}
		}
		steps = append(steps, r)
	}
	return steps
}

func variantsOf(plain testCase) []testCase {
	cases := []testCase{plain}
	add := func(variant string, from, to int, instead ...parameter) {
		c := plain
		c.variant, c.parameters = variant, slices.Replace(slices.Clone(plain.parameters), from, to, instead...)
		cases = append(cases, c)
	}
	add("extra", 0, 0, parameter{"noSuchParameter", "1"})
	for i, p := range plain.parameters {
		name, unknown := strings.TrimSuffix(p.name, ":"), "x$"
		// Nacos may connect to an instance.
		if strings.HasPrefix(p.value, "127.") {
			unknown = "127.0.0.9"
		}
		add(name+" absent", i, i+1)
		add(name+" empty", i, i+1, parameter{name, ""})
		add(name+" repeated", i, i+1, p, p)
		add(name+" unknown", i, i+1, parameter{name, unknown})
	}
	return cases
}

func allCases(requestsFile string) (cases []testCase) {
	macros, macro := map[string]string{}, regexp.MustCompile(`<\w+>`)
	var before, after string
	for line := range strings.Lines(requestsFile) {
		line = macro.ReplaceAllStringFunc(strings.TrimSpace(line), func(name string) string { return macros[name] })
		name, text, defines := strings.Cut(line, " = ")
		switch {
		case line == "" || line[0] == '#':
		case defines:
			macros["<"+name+">"] = text
		case line[0] == '[':
			before, after, _ = strings.Cut(line[1:len(line)-1], "|")
		default:
			r := parseSteps(line)[0]
			route := r.method + " " + r.path + r.label
			cases = append(cases, variantsOf(testCase{route, "plain", r, parseSteps(before), parseSteps(after)})...)
		}
	}
	return cases
}
