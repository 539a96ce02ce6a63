// SPDX-License-Identifier: Apache-2.0

// Package secrets opens the sealed values of docs/secrets.md, for config.Options.Unseal. It is a
// module of its own, so that a program without secrets does not depend on age.
package secrets

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"filippo.io/age"
	"filippo.io/age/armor"
)

// The causes for which a value stays closed.
var (
	ErrNotSealed     = errors.New("the value is not sealed")
	ErrNoIdentity    = errors.New("there is no identity")
	ErrWrongIdentity = errors.New("the value is sealed for other identities")
	ErrDamaged       = errors.New("the sealed value is damaged")
)

const (
	versionLine   = "age-encryption.org/v1\n"
	fileBytesMax  = 64 << 10
	recipientsMax = 256
)

var identityLine = regexp.MustCompile(`(?im)^[ \t]*(AGE-SECRET-KEY-1[^\s#]*)`)

// IdentityFile returns a function that opens a value with the secret keys that age-keygen has
// written to this file. Each call reads the file again. No error quotes the file or the value.
func IdentityFile(path string) func(sealed []byte) ([]byte, error) {
	return func(sealed []byte) ([]byte, error) {
		file, err := binaryFileOf(sealed)
		if err != nil {
			return nil, err
		}
		identities, err := readIdentities(path)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrNoIdentity, err)
		}
		var plain []byte
		reader, err := age.Decrypt(bytes.NewReader(file), identities...)
		if err == nil {
			plain, err = io.ReadAll(reader)
		}
		if _, isForOthers := errors.AsType[*age.NoIdentityMatchError](err); isForOthers {
			return nil, ErrWrongIdentity
		} else if err != nil {
			return nil, ErrDamaged
		}
		return plain, nil
	}
}

func binaryFileOf(value []byte) (file []byte, err error) {
	if text := bytes.Trim(value, " \t\r\n"); bytes.HasPrefix(text, []byte(armor.Header)) {
		file, err = io.ReadAll(armor.NewReader(bytes.NewReader(text)))
	} else if file = value; !bytes.HasPrefix(value, []byte(versionLine)) {
		return nil, ErrNotSealed
	}
	header, _, _ := bytes.Cut(file, []byte("\n---"))
	if err != nil || bytes.Count(header, []byte("\n-> X25519 ")) > recipientsMax {
		return nil, ErrDamaged
	}
	return file, nil
}

func readIdentities(path string) (identities []age.Identity, err error) {
	if strings.Contains(path, "AGE-SECRET-KEY-1") {
		return nil, errors.New("expected the path of a file, but got a secret key")
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, fileBytesMax))
	if err != nil {
		return nil, err
	}
	// Keys are ASCII. This drops byte order marks, and the zeros of UTF-16.
	text := strings.Map(func(letter rune) rune {
		if letter == 0 || letter > '~' {
			return -1
		}
		return letter
	}, strings.ReplaceAll(string(content), "\r", "\n"))
	for _, found := range identityLine.FindAllStringSubmatch(text, -1) {
		identity, err := age.ParseX25519Identity(strings.ToUpper(found[1]))
		if err != nil {
			return nil, fmt.Errorf("a key in %s is cut or mistyped", path)
		}
		identities = append(identities, identity)
	}
	if identities == nil {
		return nil, fmt.Errorf("%s has no line that begins with AGE-SECRET-KEY-1", path)
	}
	return identities, nil
}
