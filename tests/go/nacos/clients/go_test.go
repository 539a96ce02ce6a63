// SPDX-License-Identifier: Apache-2.0

package clients

import "testing"

func TestGo(t *testing.T) { client{folder: "go", cas: true, instances: true}.test(t) }
