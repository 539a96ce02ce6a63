// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
)

// Object is a JSON object. A []byte in it becomes base64, as the gateway wants it.
type Object = map[string]any

// Gateway calls the JSON gateway of a member. etcd's client does not know Datum's own services.
type Gateway struct {
	URL    string
	Client *http.Client
	Token  string // empty without authentication
}

// GatewayError is a response with another status than 200.
type GatewayError struct {
	Path   string
	Status int
	Body   string
}

func (e *GatewayError) Error() string {
	return fmt.Sprintf("%s: status %d: %s", e.Path, e.Status, e.Body)
}

// Open sends a request, and returns the body of its response.
func (g Gateway) Open(ctx context.Context, path string, request Object) (io.ReadCloser, error) {
	text, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, g.URL+path, bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	if g.Token != "" {
		post.Header.Set("Authorization", g.Token)
	}
	response, err := g.Client.Do(post)
	if err != nil {
		return nil, err
	}
	if response.StatusCode == http.StatusOK {
		return response.Body, nil
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	return nil, &GatewayError{path, response.StatusCode, string(body)}
}

// Call sends a request, and decodes its response into `result`, which may be nil.
func (g Gateway) Call(ctx context.Context, path string, request Object, result any) error {
	body, err := g.Open(ctx, path, request)
	if err != nil {
		return err
	}
	defer body.Close()
	text, err := io.ReadAll(body)
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(text, result)
}
