// SPDX-License-Identifier: Apache-2.0

package recorded

import (
	"archive/zip"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"datum.dev/tests/nacos"
)

var web = &http.Client{Timeout: nacos.Patience, Transport: &http.Transport{MaxIdleConnsPerHost: 64}}

type server struct {
	nacos.HTTP
	user, password string
	isNacos        bool
}

// settle waits for Nacos, which answers a write before its reads show it, and has no way to ask.
func (s server) settle() {
	if s.isNacos {
		time.Sleep(3 * time.Second)
	}
}

// A trial is one case on one server.
type trial struct {
	server
	id         string
	connection *nacos.GRPC
}

func (s server) try(c testCase) (result outcome, err error) {
	t := trial{server: s, id: strings.ToLower(rand.Text()[:10])}
	if c.method == "GRPC" {
		if t.connection, err = nacos.Open(s.Address); err != nil {
			return nil, err
		}
		defer t.connection.Close()
		t.connection.Token, t.connection.Module = s.Token, "naming"
		if err := t.connection.SetUp("127.0.0.1"); err != nil {
			return nil, err
		}
		s.settle()
	}
	for _, step := range c.before {
		if step.label == "#nacos" && !s.isNacos {
			continue
		}
		if done, err := t.send(step); err != nil || done["status"] != "200" {
			return nil, errors.Join(fmt.Errorf("%v gives %v", step, done), err)
		}
	}
	if len(c.before) > 0 {
		s.settle()
	}
	if result, err = t.send(c.request); err != nil {
		return nil, err
	}
	for i, step := range c.after {
		s.settle()
		seen, err := t.send(step)
		if err != nil {
			return nil, err
		}
		// That depends on when Nacos has probed the instance.
		for _, first := range []string{"hosts.0.", "data.0."} {
			if seen[first+"ephemeral"] == "false" && !strings.Contains(c.path, "/health/") {
				delete(seen, first+"healthy")
			}
		}
		for field, value := range seen {
			result[fmt.Sprintf("then%d:%s", i+1, field)] = value
		}
	}
	return result, nil
}

// fill replaces the placeholders in a value.
func (t trial) fill(value string) (string, error) {
	for mark, path := range map[string]string{"{id}": "configs", "{nid}": "history"} {
		if !strings.Contains(value, mark) {
			continue
		}
		query := nacos.Config{DataID: "d" + t.id, Group: "g" + t.id, Namespace: "n" + t.id}.Parameters()
		maps.Copy(query, url.Values{"search": {"accurate"}, "pageNo": {"1"}, "pageSize": {"9"}})
		var page struct{ PageItems []struct{ ID string } }
		if err := t.JSON("GET", "/nacos/v1/cs/"+path, query, &page); err != nil || len(page.PageItems) == 0 {
			return "", fmt.Errorf("no %s: %w", mark, err)
		}
		value = strings.ReplaceAll(value, mark, page.PageItems[0].ID)
	}
	if value == "{zip}" {
		var packed strings.Builder
		archive := zip.NewWriter(&packed)
		file, err := archive.Create("g" + t.id + "/d" + t.id)
		if err == nil {
			_, err = io.WriteString(file, "imported")
		}
		err = errors.Join(err, archive.Close())
		return packed.String(), err
	}
	return strings.NewReplacer("$", t.id, "{user}", t.user, "{password}", t.password, "{token}", t.Token,
		"{basic}", "Basic "+base64.StdEncoding.EncodeToString([]byte(t.user+":"+t.password))).Replace(value), nil
}

func (t trial) send(r request) (_ outcome, err error) {
	r.parameters = slices.Clone(r.parameters)
	for i, p := range r.parameters {
		if r.parameters[i].value, err = t.fill(p.value); err != nil {
			return nil, err
		}
	}
	if r.method != "GRPC" {
		return t.sendHTTP(r)
	}
	response, err := t.connection.Send(r.path, []byte(objectOf(r.parameters)))
	if refusal, is := errors.AsType[*nacos.Refusal](err); is {
		return outcome{"status": fmt.Sprint(refusal.Code)}, nil
	}
	result := outcome{"status": "200", "response": response.Type}
	result.addBody(string(response.Body), t.id, false)
	return result, err
}

// objectOf writes JSON by hand, because a field may be repeated.
func objectOf(parameters []parameter) string {
	var fields []string
	inner := map[string][]parameter{}
	for _, p := range parameters {
		if outer, name, is := strings.Cut(p.name, "."); is {
			inner[outer] = append(inner[outer], parameter{name, p.value})
		} else if name, isJSON := strings.CutSuffix(p.name, ":"); isJSON {
			fields = append(fields, strconv.Quote(name)+":"+p.value)
		} else {
			fields = append(fields, fmt.Sprintf("%q:%q", p.name, p.value))
		}
	}
	for name, parameters := range inner {
		fields = append(fields, strconv.Quote(name)+":"+objectOf(parameters))
	}
	return "{" + strings.Join(fields, ",") + "}"
}

func (t trial) sendHTTP(r request) (outcome, error) {
	const lastPart = "--cut--\r\n"
	path, query, _ := strings.Cut(strings.ReplaceAll(r.path, "$", t.id), "?")
	header, body := http.Header{}, ""
	if r.label != "#stranger" {
		header.Set("accessToken", t.Token)
	}
	for _, p := range r.parameters {
		switch {
		case p.name[0] == '^':
			header.Add(p.name[1:], p.value)
		case p.name == "body":
			header.Set("Content-Type", "application/json")
			body += p.value
		case p.name == "file":
			header.Set("Content-Type", "multipart/form-data; boundary=cut")
			body = strings.TrimSuffix(body, lastPart) + "--cut\r\n" +
				`Content-Disposition: form-data; name="file"; filename="a.zip"` + "\r\n\r\n" + p.value + "\r\n" + lastPart
		default:
			query += "&" + p.name + "=" + url.QueryEscape(p.value)
		}
	}
	call, err := http.NewRequest(r.method, "http://"+t.Address+"/nacos"+path+"?"+strings.TrimPrefix(query, "&"), strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	call.Header = header
	response, err := web.Do(call)
	// Nacos sends the status 0 for some errors.
	if t.isNacos && err != nil && strings.Contains(err.Error(), "malformed HTTP status code") {
		return outcome{"status": "0"}, nil
	}
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return outcomeOf(response, t.id, r.onlyOwn)
}
