// SPDX-License-Identifier: Apache-2.0

package release

import (
	"errors"
	"fmt"
	"regexp"

	"datum.dev/tests/launcher"
)

var damage = regexp.MustCompile(`(?m)^.*(state differs|state lost|state missing|damaged|` +
	`promises lost|set aside|entry ignored|configuration differ|compaction failed|` +
	`snapshot refused|renewals not loaded|Check failed).*$`)

// A restore sets files aside that are whole.
var ofRestore = regexp.MustCompile(`set aside path=\S+ to=\S+/set-aside-before-`)

// LoggedDamage returns an error if any process of these members has logged that data is damaged,
// lost or different. Members repair such data by themselves, so right answers do not rule it out.
func LoggedDamage(members []*launcher.Member) error {
	var all []error
	for _, member := range members {
		for _, line := range damage.FindAllString(ofRestore.ReplaceAllString(member.Log(), ""), 5) {
			all = append(all, fmt.Errorf("%s has logged: %s", member.Name, line))
		}
	}
	return errors.Join(all...)
}
