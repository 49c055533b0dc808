package guardrail

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/client/gateway/credential"
)

// maxBedrockBytes bounds the text of one request. AWS's quota depends on the region and the account; LiteLLM falls back
// to the same size.
const maxBedrockBytes = 25_000

type bedrockText struct {
	Text string `json:"text"`
}

type bedrockRequest struct {
	Source  string                   `json:"source"`
	Content []map[string]bedrockText `json:"content"`
}

type bedrockResponse struct {
	Action      string        `json:"action"`
	Outputs     []bedrockText `json:"outputs"`
	Assessments any           `json:"assessments"`
}

// askBedrock asks about a batch. A text that is too long, and so alone in its batch, is asked about in parts.
func (s *scan) askBedrock(ctx context.Context, texts []string) (verdict, error) {
	if len(texts[0]) <= maxBedrockBytes {
		return s.applyGuardrail(ctx, texts)
	}
	var masked strings.Builder
	for rest := texts[0]; rest != ""; {
		part := firstPart(rest)
		v, err := s.applyGuardrail(ctx, []string{part})
		if err != nil && masked.String() != texts[0][:len(texts[0])-len(rest)] {
			err = errTextCount // an earlier part has a finding
		}
		if err != nil || v.blocked {
			return v, err
		}
		if rest = rest[len(part):]; v.texts != nil {
			part = v.texts[0]
		}
		masked.WriteString(part)
	}
	if masked.String() == texts[0] {
		return verdict{}, nil
	}
	return verdict{texts: []string{masked.String()}}, nil
}

// firstPart cuts after a line, or else after a word, so that it hardly cuts through a finding.
func firstPart(text string) string {
	if len(text) <= maxBedrockBytes {
		return text
	}
	for _, after := range []byte{'\n', ' '} {
		if at := strings.LastIndexByte(text[:maxBedrockBytes], after); at >= maxBedrockBytes/2 {
			return text[:at+1]
		}
	}
	end := maxBedrockBytes
	for !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end]
}

func (s *scan) applyGuardrail(ctx context.Context, texts []string) (verdict, error) {
	g, header, request := s.guardrail, http.Header{}, bedrockRequest{Source: "INPUT"}
	if s.direction == Response {
		request.Source = "OUTPUT"
	}
	for _, text := range texts {
		request.Content = append(request.Content, map[string]bedrockText{"text": {text}})
	}
	if !credential.IsStructured(g.Credential) {
		header.Set("Authorization", "Bearer "+g.Credential)
	}
	root := cmp.Or(strings.TrimSuffix(g.URL, "/"), "https://bedrock-runtime."+g.Region+".amazonaws.com")
	var response bedrockResponse
	if err := s.post(ctx, root+"/guardrail/"+url.QueryEscape(g.GuardrailID)+"/version/"+g.GuardrailVersion+"/apply", header, request, &response); err != nil {
		return verdict{}, err
	}
	switch actions := actionsIn(nil, response.Assessments); {
	case response.Action == "NONE":
		return verdict{}, nil
	case response.Action != "GUARDRAIL_INTERVENED":
		return verdict{}, errMalformed
	case slices.Contains(actions, "BLOCKED") || !slices.Contains(actions, "ANONYMIZED"): // the output is the guardrail's message
		v := verdict{blocked: true}
		if len(response.Outputs) > 0 {
			v.reason = response.Outputs[0].Text
		}
		return v, nil
	case len(response.Outputs) != len(texts):
		return verdict{}, errTextCount
	}
	var v verdict
	for _, output := range response.Outputs {
		v.texts = append(v.texts, output.Text)
	}
	return v, nil
}

// actionsIn appends the actions of all policies in the assessments, also of those that AWS adds later.
func actionsIn(actions []string, value any) []string {
	switch v := value.(type) {
	case []any:
		for _, element := range v {
			actions = actionsIn(actions, element)
		}
	case map[string]any:
		if action, ok := v["action"].(string); ok {
			actions = append(actions, action)
		}
		for _, member := range v {
			actions = actionsIn(actions, member)
		}
	}
	return actions
}
