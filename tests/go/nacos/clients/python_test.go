// SPDX-License-Identifier: Apache-2.0

package clients

import "testing"

func TestPython(t *testing.T) { client{folder: "python", version: "3.2.0", cas: true}.test(t) }
