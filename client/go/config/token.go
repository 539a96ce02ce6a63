// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

const tokenFileBytesMax = 32 << 10

func (o *Options) loadToken() (string, error) {
	if o.TokenFile == "" {
		return "", nil
	}
	if o.Username != "" {
		return "", errors.New("a token file cannot be given together with a user")
	}
	file, err := os.Open(o.TokenFile)
	if err != nil {
		return "", err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, tokenFileBytesMax+1))
	if err != nil {
		return "", err
	}
	token := strings.TrimSpace(strings.TrimPrefix(string(content), "\ufeff"))
	isForeign := func(r rune) bool { return r <= ' ' || r > '~' }
	if token == "" || len(content) > tokenFileBytesMax || strings.ContainsFunc(token, isForeign) {
		return "", fmt.Errorf("%s must have one token of up to %d bytes", o.TokenFile, tokenFileBytesMax)
	}
	return token, nil
}
