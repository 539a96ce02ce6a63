// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// ConfigsPath is the route that reads, publishes and removes.
const ConfigsPath = "/nacos/v1/cs/configs"

var web = &http.Client{Timeout: Patience, Transport: &http.Transport{
	MaxIdleConnsPerHost: 10000, DisableCompression: true}}

// HTTP is a client of the HTTP API v1. Several goroutines may use it.
type HTTP struct {
	Address string            // host:port
	Token   string            // sent as the parameter accessToken
	Headers map[string]string // sent with each request
	HTTPS   *http.Client      // for a port with TLS
}

// Response is a whole HTTP response.
type Response struct {
	Status int
	Header http.Header
	Body   string
}

// Send sends any request. `target` is a path, and may have a query.
func (h HTTP) Send(method, target, body string, headers map[string]string) (Response, error) {
	client, scheme := web, "http://"
	if h.HTTPS != nil {
		client, scheme = h.HTTPS, "https://"
	}
	request, err := http.NewRequest(method, scheme+h.Address+target, strings.NewReader(body))
	if err != nil {
		return Response{}, err
	}
	if h.Token != "" {
		query := request.URL.Query()
		query.Set("accessToken", h.Token)
		request.URL.RawQuery = query.Encode()
	}
	if body != "" {
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for _, fields := range []map[string]string{h.Headers, headers} {
		for name, value := range fields {
			request.Header.Set(name, value)
		}
	}
	response, err := client.Do(request)
	if err != nil {
		return Response{}, err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	return Response{response.StatusCode, response.Header, string(content)}, err
}

// Call sends the parameters as a form with POST and PUT, and else as the query. A status other than
// 200 is a Refusal.
func (h HTTP) Call(method, path string, parameters url.Values,
	headers map[string]string) (Response, error) {
	body := parameters.Encode()
	if method != http.MethodPost && method != http.MethodPut {
		path, body = path+"?"+body, ""
	}
	response, err := h.Send(method, path, body, headers)
	if err == nil && response.Status != http.StatusOK {
		err = &Refusal{response.Status, response.Body}
	}
	return response, err
}

// JSON is Call for a response in JSON.
func (h HTTP) JSON(method, path string, parameters url.Values, result any) error {
	response, err := h.Call(method, path, parameters, nil)
	if err != nil {
		return err
	}
	if err := json.Unmarshal([]byte(response.Body), result); err != nil {
		return fmt.Errorf("%w: %.300q", err, response.Body)
	}
	return nil
}

// LogIn returns a client that sends the user's token.
func (h HTTP) LogIn(user, password string) (HTTP, error) {
	var result struct{ AccessToken string }
	err := h.JSON("POST", "/nacos/v1/auth/users/login",
		url.Values{"username": {user}, "password": {password}}, &result)
	h.Token = result.AccessToken
	return h, err
}

// Parameters returns the parameters that name the configuration.
func (c Config) Parameters() url.Values {
	parameters := url.Values{"dataId": {c.DataID}, "group": {c.Group}}
	if c.Namespace != "" {
		parameters.Set("tenant", c.Namespace)
	}
	return parameters
}

func wantTrue(response Response, err error) error {
	if err == nil && response.Body != "true" {
		return fmt.Errorf("the body is %.300q, not true", response.Body)
	}
	return err
}

// Publish implements Client.
func (h HTTP) Publish(config Config, content string, with With) error {
	parameters, headers := config.Parameters(), map[string]string{}
	parameters.Set("content", content)
	for name, value := range with {
		if name == "casMd5" || name == "betaIps" {
			headers[name] = value
		} else {
			parameters.Set(name, value)
		}
	}
	return wantTrue(h.Call("POST", ConfigsPath, parameters, headers))
}

// Get implements Client.
func (h HTTP) Get(config Config, tag string) (Value, error) {
	parameters := config.Parameters()
	if tag != "" {
		parameters.Set("tag", tag)
	}
	response, err := h.Call("GET", ConfigsPath, parameters, nil)
	if response.Status == http.StatusNotFound {
		return Value{}, nil
	}
	if err != nil {
		return Value{}, err
	}
	header := response.Header
	return Value{Content: response.Body, MD5: header.Get("Content-MD5"), Tag: header.Get("tag"),
		Type: header.Get("Config-Type"), Beta: header.Get("isBeta") == "true"}, nil
}

// Remove implements Client.
func (h HTTP) Remove(config Config) error {
	return wantTrue(h.Call("DELETE", ConfigsPath, config.Parameters(), nil))
}

// Differing implements Client.
func (h HTTP) Differing(known ...Known) ([]Config, error) {
	return h.poll(known, map[string]string{"Long-Pulling-Timeout": "30000",
		"Long-Pulling-Timeout-No-Hangup": "true"})
}

// Await implements Client. The poll lasts longer than the test's patience, so a change that wakes
// no poll is an error, and the next poll cannot hide it.
func (h HTTP) Await(known ...Known) ([]Config, error) {
	return h.poll(known, map[string]string{
		"Long-Pulling-Timeout": fmt.Sprint(2 * Patience.Milliseconds())})
}

// PollBody returns the form of a long poll.
func PollBody(known []Known) string {
	var list strings.Builder
	for _, one := range known {
		list.WriteString(one.DataID + "\x02" + one.Group + "\x02" + one.MD5)
		if one.Namespace != "" {
			list.WriteString("\x02" + one.Namespace)
		}
		list.WriteString("\x01")
	}
	return "Listening-Configs=" + url.QueryEscape(list.String())
}

// ParsePoll returns the configurations that the response to a long poll names.
func ParsePoll(body string) ([]Config, error) {
	list, err := url.QueryUnescape(strings.TrimSuffix(body, "\n"))
	if err != nil {
		return nil, err
	}
	var configs []Config
	for entry := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == 1 }) {
		fields := append(strings.Split(entry, "\x02"), "")
		if len(fields) != 3 && len(fields) != 4 {
			return nil, fmt.Errorf("a poll returned %.300q", body)
		}
		configs = append(configs, Config{fields[0], fields[1], fields[2]})
	}
	return configs, nil
}

func (h HTTP) poll(known []Known, headers map[string]string) ([]Config, error) {
	response, err := h.Send("POST", ConfigsPath+"/listener", PollBody(known), headers)
	if err != nil {
		return nil, err
	}
	if response.Status != http.StatusOK {
		return nil, &Refusal{response.Status, response.Body}
	}
	return ParsePoll(response.Body)
}
