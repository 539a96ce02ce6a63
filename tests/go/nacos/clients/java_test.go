// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"testing"
	"time"
)

// A client that missed a notice would find the change after 30 s or more. One that loses its member
// may wait for 2 s before it polls again.
const withoutAnotherPoll = 10 * time.Second

func TestJava1(t *testing.T) {
	client{folder: "java", version: "1.4.8", hidesOutages: true, within: withoutAnotherPoll}.test(t)
}

func TestJava2(t *testing.T) {
	client{folder: "java", version: "2.5.2", cas: true, instances: true, hidesOutages: true,
		within: time.Second}.test(t)
}

func TestJava3(t *testing.T) {
	client{folder: "java", version: "3.2.1", cas: true, instances: true, hidesOutages: true,
		within: time.Second}.test(t)
}

func TestSpring(t *testing.T) {
	client{folder: "spring", cas: true, hidesOutages: true, keepsRemoved: true,
		within: time.Second}.test(t)
}
