// SPDX-License-Identifier: Apache-2.0

package clients

import "testing"

func TestNode(t *testing.T) { client{folder: "node"}.test(t) }
