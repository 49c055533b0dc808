package guardrail

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonbound"
)

// responseError is a response of a service that is no verdict. It quotes nothing of it.
type responseError string

func (e responseError) Error() string { return string(e) }

const (
	errMalformed responseError = "its service's response is not in the expected format. Check the guardrail's URL"
	errTextCount responseError = "the guardrail service returned a different number of texts than it was sent, so its masking cannot be applied"
	errOversized responseError = "its service's response is too large"
	errThrottled responseError = "its service kept responding with HTTP 429 until the guardrail timed out. Raise the timeout, or the service's quota"
)

// Bounds of asking a service.
const (
	maxVerdictValues = 50_000 // in its JSON: 1,000 texts, or the findings in 25,000 bytes
	firstBackoff     = 200 * time.Millisecond
	maxBackoff       = time.Second // quotas are by the second
)

// post sends a request to the service and reads its response.
func (s *scan) post(ctx context.Context, url string, header http.Header, request, response any) error {
	var body bytes.Buffer
	encoder := json.NewEncoder(&body)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(request); err != nil {
		return err
	}
	// The response may have every text again, with each byte escaped, and Bedrock's has its findings besides.
	limit := 1<<20 + 8*int64(body.Len())
	for name, value := range s.guardrail.Headers {
		header.Set(name, value)
	}
	header.Set("Content-Type", "application/json")
	resp, err := s.send(ctx, url, header, body.Bytes())
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return responseError(fmt.Sprintf("its service has responded with HTTP %d", resp.StatusCode))
	}
	memory := s.Memory.Another()
	defer memory.Release()
	whole, err := memory.ReadAll(resp.Body, resp.ContentLength, limit)
	if err == nil {
		err = decode(memory, whole, response)
	}
	if errors.Is(err, bodies.ErrTooLarge) {
		return errOversized
	}
	return err
}

func decode(memory *bodies.Lease, whole []byte, response any) error {
	if !utf8.Valid(whole) { // each such byte would take three
		return errMalformed
	}
	err := jsonbound.UnmarshalWithin(memory, whole, response, maxVerdictValues)
	if err == nil || errors.Is(err, bodies.ErrTooLarge) || errors.Is(err, bodies.ErrFull) {
		return err
	}
	return errMalformed // the error may quote the response
}

// send repeats a request that the service's rate limit refuses, as long as the scan has time. It follows no redirect.
func (s *scan) send(ctx context.Context, url string, header http.Header, body []byte) (*http.Response, error) {
	for backoff := firstBackoff; ; backoff = min(2*backoff, maxBackoff) {
		out, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
		if err != nil {
			return nil, responseError("its URL is not valid")
		}
		out.Header = header
		resp, err := s.guardrail.Transport.RoundTrip(out)
		if err != nil || resp.StatusCode != http.StatusTooManyRequests {
			return resp, err
		}
		resp.Body.Close()
		asked, _ := attempt.RetryAfter(resp.Header)
		wait := max(backoff/2+rand.N(backoff/2), asked)
		if deadline, _ := ctx.Deadline(); time.Until(deadline) <= wait {
			return nil, errThrottled
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(wait):
		}
	}
}

// Try asks the guardrail's service about one harmless text, within the guardrail's timeout. Any verdict is a success.
func (g *Guardrail) Try(ctx context.Context, account string) error {
	ctx, cancel := context.WithTimeout(ctx, g.timeout())
	defer cancel()
	s := &scan{Screen: &Screen{Caller: Caller{Account: account}}, guardrail: g, direction: Request, masks: &maskMemory{}}
	if !g.scans(Request) {
		s.direction = Response
	}
	_, err := s.ask(ctx, batch{texts: []string{"This is a connection test."}})
	return err
}

// genericRequest is GenericGuardrailAPIRequest in LiteLLM.
type genericRequest struct {
	InputType Direction      `json:"input_type"`
	CallID    string         `json:"litellm_call_id,omitempty"`
	Texts     []string       `json:"texts"`
	Model     string         `json:"model,omitempty"`
	Caller    genericCaller  `json:"request_data"`
	Params    map[string]any `json:"additional_provider_specific_params"`
}

type genericCaller struct {
	Key     string `json:"user_api_key_hash,omitempty"`
	Member  string `json:"user_api_key_user_id,omitempty"`
	EndUser string `json:"user_api_key_end_user_id,omitempty"`
	Account string `json:"user_api_key_org_id,omitempty"`
}

func (s *scan) askGeneric(ctx context.Context, b batch) (verdict, error) {
	g, c, header, texts := s.guardrail, s.Caller, http.Header{}, b.texts
	if g.Credential != "" {
		header.Set("X-Api-Key", g.Credential)
	}
	request := genericRequest{s.direction, s.CallID, texts, c.Model, genericCaller{c.Key, c.Member, c.EndUser, c.Account}, g.Params}
	if request.Params == nil {
		request.Params = map[string]any{}
	}
	var response struct { // a block counts, whatever else is wrong
		Action string          `json:"action"`
		Reason json.RawMessage `json:"blocked_reason"`
		Texts  json.RawMessage `json:"texts"`
	}
	if err := s.post(ctx, g.URL, header, request, &response); err != nil {
		return verdict{}, err
	}
	var v verdict
	switch response.Action {
	case "NONE": // LiteLLM applies the texts under this action, too, so services rely on that
		_ = json.Unmarshal(response.Texts, &v.texts) // it needs none
		if len(v.texts) == len(texts) && !slices.Equal(v.texts, texts) {
			return v, nil
		}
		if slices.ContainsFunc(v.texts, func(text string) bool { return !slices.Contains(texts, text) }) {
			return verdict{}, errTextCount
		}
		return verdict{}, nil
	case "BLOCKED":
		v.blocked = true
		_ = json.Unmarshal(response.Reason, &v.reason) // it needs no reason
	case "GUARDRAIL_INTERVENED":
		if json.Unmarshal(response.Texts, &v.texts) != nil || len(v.texts) != len(texts) {
			return verdict{}, errTextCount
		}
	default:
		return v, errMalformed
	}
	return v, nil
}
