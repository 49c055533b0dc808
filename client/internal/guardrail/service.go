package guardrail

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/bursar-dev/bursar/client/internal/bodies"
)

// responseError is a response of a service that is no verdict. It quotes nothing of it.
type responseError string

func (e responseError) Error() string { return string(e) }

const (
	errMalformed responseError = "its service's response is not a verdict"
	errTextCount responseError = "its service wants to change the texts, but has not returned one for each"
	errOversized responseError = "its service's response is too large"
)

// post sends a request to the service and reads its response. It follows no redirect.
func (s *scan) post(ctx context.Context, url string, header http.Header, request, response any) error {
	var body bytes.Buffer
	encoder := json.NewEncoder(&body)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(request); err != nil {
		return err
	}
	// The response may have every text again, with each byte escaped, and Bedrock's has its findings besides.
	limit := 1<<20 + 8*int64(body.Len())
	out, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body.Bytes()))
	if err != nil {
		return responseError("its URL is not valid")
	}
	out.Header = header
	for name, value := range s.guardrail.Headers {
		out.Header.Set(name, value)
	}
	out.Header.Set("Content-Type", "application/json")
	resp, err := s.guardrail.Transport.RoundTrip(out)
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
	switch {
	case errors.Is(err, bodies.ErrTooLarge):
		return errOversized
	case err != nil:
		return err
	case json.Unmarshal(whole, response) != nil:
		return errMalformed
	}
	return nil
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

func (s *scan) askGeneric(ctx context.Context, texts []string) (verdict, error) {
	g, c, header := s.guardrail, s.Caller, http.Header{}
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
	case "NONE":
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
