package guardrail

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/enforcer/gateway/credential"
	"github.com/bursar-dev/bursar/internal/awshost"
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
func (s *scan) askBedrock(ctx context.Context, b batch) (verdict, error) {
	whole := b.texts[0]
	if len(whole) <= maxBedrockBytes {
		return s.applyGuardrail(ctx, b)
	}
	var masked strings.Builder
	found := false
	for rest := whole; rest != ""; {
		part := firstPart(rest)
		rest = rest[len(part):]
		v, err := s.askPart(ctx, subject{part, b.instructions})
		if err != nil && found {
			err = errTextCount // an earlier part has a finding
		}
		if err != nil || v.blocked {
			return v, err
		}
		if v.texts != nil {
			part, found = v.texts[0], true
		}
		if err := s.masks.grow(maskCopies * int64(len(part))); err != nil {
			return verdict{}, err
		}
		masked.WriteString(part)
	}
	if !found {
		return verdict{}, nil
	}
	return verdict{texts: []string{masked.String()}}, nil
}

// askPart asks about a part of a text, and remembers its verdict. So the retry of a scan that has run out of time, as
// under a quota, goes on where that scan has ended.
func (s *scan) askPart(ctx context.Context, part subject) (verdict, error) {
	if edits, ok := s.recall(part); ok && len(edits) == 0 {
		return verdict{}, nil
	} else if ok {
		return verdict{texts: []string{apply(part.text, edits)}}, nil
	}
	v, err := s.applyGuardrail(ctx, batch{[]string{part.text}, part.instruction})
	switch {
	case err != nil, v.blocked:
	case v.texts == nil:
		s.remember(part, nil)
	default:
		s.remember(part, diff(part.text, v.texts[0]))
	}
	return v, err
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

func (s *scan) applyGuardrail(ctx context.Context, b batch) (verdict, error) {
	texts := b.texts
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
	root := cmp.Or(strings.TrimSuffix(g.URL, "/"), awshost.URL("bedrock-runtime", g.Region))
	var response bedrockResponse
	if err := s.post(ctx, root+"/guardrail/"+url.QueryEscape(g.GuardrailID)+"/version/"+g.GuardrailVersion+"/apply", header, request, &response); err != nil {
		return verdict{}, err
	}
	all := assessedIn(nil, response.Assessments)
	switch {
	case response.Action == "NONE":
		return verdict{}, nil
	case response.Action != "GUARDRAIL_INTERVENED":
		return verdict{}, errMalformed
	case slices.ContainsFunc(all, assessed.blocks) || !slices.ContainsFunc(all, assessed.masks): // the output is the guardrail's message
		if v, ok := despitePromptAttack(b, all); ok {
			return v, nil
		}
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

// despitePromptAttack returns the verdict for instructions that only the prompt-attack filter has blocked. They tell a
// model what to do, as an attack does: https://docs.aws.amazon.com/bedrock/latest/userguide/guardrails-prompt-attack.html
// A blocked response has no masked texts, so their masks are made from the findings, as Bedrock makes them.
func despitePromptAttack(b batch, all []assessed) (v verdict, ok bool) {
	const maxMaskName = 100 // bytes; AWS's bound for the name of a regex
	var masks []assessed
	for _, a := range all {
		switch {
		case a.blocks() && a.kind == "PROMPT_ATTACK" && b.instructions:
			ok = true
		case a.blocks():
			return v, false
		case !a.masks():
		case a.match == "" || len(a.kind) > maxMaskName || !slices.ContainsFunc(b.texts, func(t string) bool { return strings.Contains(t, a.match) }):
			return v, false
		default:
			masks = append(masks, a)
		}
	}
	if !ok || masks == nil {
		return v, ok
	}
	slices.SortFunc(masks, func(x, y assessed) int { // a match may be part of a longer one
		return cmp.Or(len(y.match)-len(x.match), cmp.Compare(x.kind, y.kind))
	})
	var pairs []string
	for _, a := range masks {
		pairs = append(pairs, a.match, "{"+a.kind+"}")
	}
	replacer := strings.NewReplacer(pairs...)
	for _, text := range b.texts {
		v.texts = append(v.texts, replacer.Replace(text))
	}
	return v, true
}

// assessed is what one filter of a guardrail has found.
type assessed struct{ action, kind, match string }

func (a assessed) blocks() bool { return a.action == "BLOCKED" }
func (a assessed) masks() bool  { return a.action == "ANONYMIZED" }

// assessedIn appends the findings of all policies in the assessments, also of those that AWS adds later.
func assessedIn(all []assessed, value any) []assessed {
	switch v := value.(type) {
	case []any:
		for _, element := range v {
			all = assessedIn(all, element)
		}
	case map[string]any:
		text := func(name string) string { s, _ := v[name].(string); return s }
		if action := text("action"); action != "" {
			all = append(all, assessed{action, cmp.Or(text("type"), text("name")), text("match")})
		}
		for _, member := range v {
			all = assessedIn(all, member)
		}
	}
	return all
}
