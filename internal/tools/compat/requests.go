package main

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"time"
)

//go:embed testdata/requests.txt
var requests string

const respondWithin = time.Minute

var (
	metricType = regexp.MustCompile(`(?m)^# TYPE (bursar_\w+) (\w+)$`)
	// Headers of HTTP itself come and go with the size of a body.
	ownHeader = regexp.MustCompile(`^((X-)?Bursar-|Webhook-|Retry-After)`)
)

// message is a response, or a webhook's request.
type message struct {
	status int
	header http.Header
	body   []byte
}

func (n *node) send(ctx context.Context, listener, method, path string, headers []string, body string) (*message, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+n.addrs[listener]+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+n.token)
	req.Header.Set("Content-Type", "application/json")
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		req.Header.Set(name, value)
	}
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	return &message{resp.StatusCode, resp.Header, data}, err
}

// await repeats a request while the node responds with 503, as the API tells its clients to.
func (n *node) await(ctx context.Context, listener, method, path string, headers []string, body string) (*message, error) {
	ctx, cancel := context.WithTimeout(ctx, respondWithin)
	defer cancel()
	for {
		r, err := n.send(ctx, listener, method, path, headers, body)
		if err != nil || r.status != http.StatusServiceUnavailable {
			return r, err
		}
		time.Sleep(pollEvery)
	}
}

func (n *node) describe(ctx context.Context, s surface, log io.Writer) error {
	document, err := n.await(ctx, "admin", http.MethodGet, "/openapi.json", nil, "")
	if err != nil {
		return err
	}
	if err := describeOpenAPI(s, document.body); err != nil {
		return err
	}
	metrics, err := n.await(ctx, "admin", http.MethodGet, "/metrics", nil, "")
	if err != nil {
		return err
	}
	for _, m := range metricType.FindAllStringSubmatch(string(metrics.body), -1) {
		if _, declared := s["metric "+m[1]]; declared { // not those of Raft's and gossip's libraries
			s.add("metric "+m[1], m[2])
		}
	}
	return n.replay(ctx, s, log)
}

// replay sends requests.txt, which explains its format, and adds each response that has the expected status.
func (n *node) replay(ctx context.Context, s surface, log io.Writer) error {
	delivered := make(chan *message, 1)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a short body shows as missing fields
		select {
		case delivered <- &message{header: r.Header, body: body}:
		default:
		}
	}))
	defer receiver.Close()
	variables := map[string]string{"token": n.token, "receiver": receiver.URL, "now": time.Now().UTC().Format(time.RFC3339)}
	for line := range strings.Lines(requests) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		parts := strings.Split(os.Expand(line, func(name string) string { return variables[name] }), " | ")
		var listener, method, path, body string
		var want int
		if _, err := fmt.Sscan(parts[1], &listener, &method, &path, &want); err != nil {
			return fmt.Errorf("requests.txt: %s: %w", parts[0], err)
		}
		if _, listens := s["flag bursar serve --"+listener+"-addr"]; !listens {
			continue
		}
		headers := parts[2:]
		if last := len(headers) - 1; last >= 0 && headers[last][0] == '{' {
			headers, body = headers[:last], headers[last]
		}
		r, err := n.await(ctx, listener, method, path, headers, body)
		switch {
		case err != nil:
			fmt.Fprintf(log, "not served: %s: %v\n", parts[0], err)
		case r.status != want:
			fmt.Fprintf(log, "not served: %s: status %d: %.300s\n", parts[0], r.status, bytes.TrimSpace(r.body))
		case listener == "gateway": // the body is the provider's
			(&message{header: r.header}).describe(s, "gateway "+parts[0], nil)
		default:
			r.describe(s, listener+" "+parts[0], func(field, value string) { variables[parts[0]+field] = value })
		}
	}
	if _, ok := s["admin channel"]; ok {
		select {
		case m := <-delivered:
			m.describe(s, "webhook", func(_, _ string) {})
		case <-time.After(respondWithin):
			fmt.Fprintln(log, "no webhook was delivered")
		}
	}
	return nil
}

// describe adds a message's headers, and its CSV columns or JSON fields. It calls keep with each JSON string.
func (m *message) describe(s surface, thing string, keep func(field, value string)) {
	s.add(thing)
	for name := range m.header {
		if ownHeader.MatchString(name) {
			s.add(thing, name)
		}
	}
	if strings.HasPrefix(m.header.Get("Content-Type"), "text/csv") {
		columns, _ := csv.NewReader(bytes.NewReader(m.body)).Read() // an error shows as missing columns
		for i, name := range columns {
			s.add(thing, fmt.Sprintf("%02d=%s", i+1, name))
		}
		return
	}
	var walk func(path string, v any)
	walk = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for name, field := range v {
				walk(path+"."+name, field)
			}
		case []any:
			for _, item := range v {
				walk(path+"[]", item)
			}
		case string:
			keep(path, v)
			s.add(thing, path+"=string")
		case float64:
			s.add(thing, path+"=number")
		case bool:
			s.add(thing, path+"=boolean")
		}
	}
	for d := json.NewDecoder(bytes.NewReader(m.body)); ; {
		var v any
		if d.Decode(&v) != nil {
			return
		}
		walk("", v)
	}
}
