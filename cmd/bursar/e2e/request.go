package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/bursar-dev/bursar/client"
)

// The hazard: a machine that stands still for half a second causes an election, and meanwhile nodes and gateways
// answer that they are unavailable. No test may depend on there being none. So a test that needs an answer uses Send,
// Ask or Insist, which repeat the request. Do and Call are for a test that counts or expects such answers.

var errUnavailable = errors.New("unavailable")

// Send sends a request, and again while a node or a gateway is unavailable. It returns the last response.
// A provider's own 503 is a response like any other.
func Send(caller *http.Client, request *http.Request) (response *http.Response, err error) {
	_ = Retry(request.Context(), ReadyWithin*slowdown, func() error { // the last response says what went wrong
		attempt := request.Clone(request.Context())
		if response != nil {
			response.Body.Close()
		}
		if request.GetBody != nil {
			attempt.Body, _ = request.GetBody() // it is in memory
		}
		if response, err = caller.Do(attempt); err == nil && isUnavailable(response) {
			return errUnavailable
		}
		return nil
	})
	return response, err
}

func isUnavailable(response *http.Response) bool {
	if response.Header.Get(client.HeaderCode) == string(client.CodeUnavailable) {
		return true // a gateway's status depends on the provider's API
	}
	isProblem := response.Header.Get("Content-Type") == "application/problem+json"
	return isProblem && response.StatusCode == http.StatusServiceUnavailable
}

// Do makes one HTTP call with the root token.
func (c *Cluster) Do(ctx context.Context, method, url string, body any) (status int, answer []byte, err error) {
	return c.exchange(ctx, (*http.Client).Do, method, url, body)
}

// Ask is Do, repeated while a node or a gateway is unavailable.
func (c *Cluster) Ask(method, url string, body any) (status int, answer []byte, err error) {
	return c.exchange(c.T.Context(), Send, method, url, body)
}

// sender is Send, or a client's own Do.
type sender func(*http.Client, *http.Request) (*http.Response, error)

func (c *Cluster) exchange(ctx context.Context, send sender, method, url string, body any) (int, []byte, error) {
	var payload io.Reader
	if body != nil {
		data, err := json.Marshal(body)
		if err != nil {
			return 0, nil, err
		}
		payload = bytes.NewReader(data)
	}
	request, err := http.NewRequestWithContext(ctx, method, url, payload)
	if err != nil {
		return 0, nil, err
	}
	request.Header.Set("Authorization", "Bearer "+c.Token)
	request.Header.Set("Content-Type", "application/json")
	response, err := send(c.HTTP, request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if response.StatusCode == http.StatusRequestTimeout { // a node was stopped while it read: as a broken connection
		return 0, nil, fmt.Errorf("the request did not arrive: %s", answer)
	}
	return response.StatusCode, answer, err
}

// Call makes one call and decodes an answer of status 200 or 202; any other is an error.
func (c *Cluster) Call(method, url string, body, answer any) error {
	status, data, err := c.Do(c.T.Context(), method, url, body)
	if err != nil {
		return err
	}
	if status != http.StatusOK && status != http.StatusAccepted && status != http.StatusCreated && status != http.StatusNoContent {
		err := fmt.Errorf("%s %s: %d %s", method, url, status, data)
		if status == http.StatusServiceUnavailable {
			err = fmt.Errorf("%w: %w", errUnavailable, err)
		}
		return err
	}
	if answer == nil {
		return nil
	}
	return json.Unmarshal(data, answer)
}

// Insist is Call, repeated while the node answers 503.
func (c *Cluster) Insist(method, url string, body, answer any) (err error) {
	_ = Retry(c.T.Context(), ReadyWithin, func() error { // its error is err
		if err = c.Call(method, url, body, answer); errors.Is(err, errUnavailable) {
			return err
		}
		return nil
	})
	return err
}

// Decided posts to node i's data plane, and again as long as the node says that it cannot know, as between
// two leaders. It has done nothing then. The first other answer counts.
func (c *Cluster) Decided(i int, path string, body, answer any) {
	c.T.Helper()
	Eventually(c.T, ReadyWithin, func() error {
		status, data, err := c.Do(c.T.Context(), http.MethodPost, "http://"+c.Nodes[i].HTTP+path, body)
		if status == http.StatusServiceUnavailable {
			return fmt.Errorf("%s%s: %s", c.Nodes[i].Name, path, data)
		}
		if err == nil && answer != nil {
			err = json.Unmarshal(data, answer)
		}
		if err != nil || status/100 != 2 {
			c.T.Fatalf("%s%s: %d %s, %v", c.Nodes[i].Name, path, status, data, err)
		}
		return nil
	})
}
