// SPDX-License-Identifier: Apache-2.0

package spring

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

// It says what Binding.java demands.
const bindingSchema = `
x-small: &small {type: integer, minimum: 1, maximum: 9}
required: [db]
properties:
  db:
    required: [url]
    properties:
      url: {type: string, maxLength: 3}
      max-size: *small
      useTls: {type: boolean, const: true}
      ratio: {type: number, maximum: 9}
      mode: {enum: [READ_ONLY, "OFF"]}
      ports: {type: array, items: *small, maxItems: 2}
      limits: {additionalProperties: *small, maxProperties: 2}
      nodes: {items: {required: [host-name], properties: {host-name: {type: string}, weight: *small}}}`

// Any setting may get any of these. Spring tells which fit.
var oddValues = strings.Split("1|0|9|10|-1|+3|010|08|0x8|0X8|0b11|0o7|1_0|0_3|9.5|3.0|1.10|1e0|.5|2d|1:2|0 3|'3'|'3.0'|'#8'|"+
	"on|On|oN|y|yes|TRUE|off|read-only|readOnly|Off|abcd|1,2|1, 20|1,2,3|${NONE:3}|${NONE:30}|${base-size}|${NONE:${baseSize:4}}|${base-size}0", "|")

func randomSettings(random *rand.Rand, isYAML, isFirst bool) string {
	pick := func(all ...string) string { return all[random.IntN(len(all))] }
	isNested := isYAML && random.IntN(2) == 0
	var flat, nested string
	add := func(chance float64, name, value string) {
		if random.Float64() > chance {
			return
		}
		// Spring silently drops a boolean at this key, and Datum refuses what would be lost.
		if random.IntN(7) == 0 && name != "limits.b.c" {
			value = pick(oddValues...)
		}
		if isNested && random.IntN(4) > 0 {
			nested += "  " + name + ": " + value + "\n"
		} else {
			flat += "db." + name + ": " + value + "\n"
		}
	}
	if isFirst || random.IntN(5) == 0 {
		flat = pick("base-size", "baseSize") + ": " + pick("2", "20") + "\n"
		add(0.95, pick("url", "URL"), "x")
	}
	add(0.4, pick("max-size", "maxSize", "max_size", "MAX-SIZE"), "5")
	add(0.3, pick("use-tls", "useTls", "usetls"), "true")
	add(0.3, "ratio", "0.5")
	add(0.2, "mode", pick("READ_ONLY", "${NONE:}"))
	if random.IntN(30) == 0 {
		flat += pick("spring.profiles", "spring.profiles.default", "spring.profiles.active", "spring.profiles.include") + ": a\n"
	}
	add(0.4, pick("limits.a", "limits.b.c", "limits[/d]", "limits.7"), "5")
	add(0.2, "limits.e", "5")
	switch random.IntN(6) {
	case 0:
		add(1, "ports", pick("1,2", "3", "[1, 2]", "[]"))
	case 1:
		add(0.9, "ports[0]", "1")
		add(0.5, "ports[1]", "2")
	case 2:
		add(0.8, pick("nodes[0].host-name", "nodes[0].hostName"), "a")
		add(0.5, "nodes[0].weight", "1")
	case 3:
		flat += "others[0]: 1\n"
		add(0.3, pick("ports", "nodes"), pick("${NONE:}", "${others}", "${others[0]}"))
	}
	// Spring's parser refuses some YAML that others read.
	if isYAML && random.IntN(5) == 0 {
		form, stray := []rune(pick(" é b # c", " 'é' # c", ` "a/b"`, " a\n  b")), pick("\t", "\t", "?", `\`)
		if stray == "?" {
			form = []rune(pick(" [a, b]", " a b"))
		}
		at := random.IntN(len(form) + 1)
		flat += "x:" + string(form[:at]) + stray + string(form[at:]) + "\n"
	}
	if nested != "" {
		nested = "db:\n" + nested
	}
	return "other: 1\n" + flat + nested
}

// A policy with --spring must refuse exactly the folders from which Spring binds no good settings.
func TestASchemaRefusesWhatTheBinderRefuses(t *testing.T) {
	t.Parallel()
	random, count := must.Random(t), must.Repetitions(800, 5000)
	all, stories := rig.Files{}, make([]string, count)
	for i := range count {
		// 0: one document. 1: sections. 2: a profile's document. 3: a profile's file.
		layout := random.IntN(4)
		for _, name := range []string{"application", "application-prod"}[:1+layout/3] {
			isYAML, ending, divider := random.IntN(2) == 0, ".properties", "#---\n"
			if isYAML {
				ending, divider = ".yml", "---\n"
			}
			text := randomSettings(random, isYAML, name == "application")
			if layout == 2 {
				beside := []string{"", "", "", "# a\n", "# a\n\n", "\n# a\n"}
				divider = beside[random.IntN(6)] + divider + beside[random.IntN(6)] + "spring.config.activate.on-profile: prod\n"
			}
			if layout == 1 || layout == 2 {
				text += divider + randomSettings(random, isYAML, false)
			}
			all[fmt.Sprint(i, "/", name, ending)] = text
			stories[i] += name + ending + ":\n" + text
		}
	}
	r, home := rig.New(t, 1), rig.Folder(t, all)
	r.Ctl("apply", home, "--prefix=/p", "--no-check")
	refused := r.Ctl("policy", "set", "/p/", "--spring", "--schema="+rig.Folder(t, rig.Files{"s": bindingSchema})+"/s")
	for _, libraries := range []string{boot3, boot4} {
		verdicts := rig.Shell(t, springProject(t), fmt.Sprintf("java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp '%s/*:classes' Binding %s %d", libraries, home, count))
		for i, story := range stories {
			if isGood := !strings.Contains(refused, fmt.Sprintf(`"/p/%d/`, i)); !strings.Contains(verdicts, fmt.Sprintln("folder", i, isGood)) {
				t.Errorf("only Datum, and not %s, says %v of %q", libraries, isGood, story)
			}
		}
		if good := strings.Count(verdicts, "true\n"); good < count/4 || good > count*3/4 {
			t.Errorf("%d of %d folders are good, which tests too little", good, count)
		}
	}
}
