// SPDX-License-Identifier: Apache-2.0

package surface

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"datum.dev/tests/upgrade/release"
)

var (
	// A flag with its own entry, or a line of nothing but flags. Descriptions name flags too.
	serverFlagLine = regexp.MustCompile(`(?m)^  --[\w-]+|^ +(--[\w-]+ ?)+$`)
	optionLine     = regexp.MustCompile(`(?m)^  (-[\w,-]+)`)
	commandLine    = regexp.MustCompile(`(?m)^  (\w[\w-]*(?:, [\w-]+)*)`)
	variable       = regexp.MustCompile(`\(Env:(\w+)\)`)
)

func helpOf(program string, command ...string) (string, error) {
	output, err := exec.Command(program, append(slices.Clone(command), "--help")...).Output()
	if err != nil {
		return "", fmt.Errorf("%s %v --help: %w", program, command, err)
	}
	return string(output), nil
}

// serverFlags relies on the server, which makes its help from the table that its parser uses.
func serverFlags(build release.Build) ([]string, error) {
	help, err := helpOf(build.Server)
	var items []string
	for _, line := range serverFlagLine.FindAllString(help, -1) {
		for flag := range strings.FieldsSeq(line) {
			items = append(items, "flag server "+flag)
		}
	}
	return items, err
}

// datumctlItems lists the flags of a command, and all commands below it with their flags.
func datumctlItems(build release.Build, command ...string) ([]string, error) {
	help, err := helpOf(build.Datumctl, command...)
	if err != nil {
		return nil, err
	}
	name := strings.Join(append([]string{"datumctl"}, command...), " ")
	items := []string{"command " + name}
	for _, found := range optionLine.FindAllStringSubmatch(section(help, "Options"), -1) {
		for flag := range strings.SplitSeq(found[1], ",") {
			if flag != "-h" && flag != "--help" {
				items = append(items, "flag "+name+" "+flag)
			}
		}
	}
	for _, found := range variable.FindAllStringSubmatch(help, -1) {
		items = append(items, "variable datumctl "+found[1])
	}
	for _, found := range commandLine.FindAllStringSubmatch(section(help, "Subcommands"), -1) {
		for word := range strings.SplitSeq(found[1], ", ") {
			below, err := datumctlItems(build, append(slices.Clone(command), word)...)
			if err != nil {
				return nil, err
			}
			items = append(items, below...)
		}
	}
	return items, nil
}

func section(help, title string) string {
	_, rest, _ := strings.Cut(help, "\n"+title+":\n")
	text, _, _ := strings.Cut(rest, "\n\n")
	return text
}
