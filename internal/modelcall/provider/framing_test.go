package provider

import (
	"fmt"
	"testing"
)

// The bytes that a stream is fed are in a buffer that another account's call gets next.
func TestStreamKeepsNoPartOfWhatItWasFed(t *testing.T) {
	const tier = `"service_tier":"priority","speed":"fast","inference_geo":"us"`
	for path, events := range map[string][]string{
		"/v1/chat/completions": {
			`{"id":"a","model":"m","choices":[{"delta":{"content":"one"}}]}`,
			`{"choices":[],"usage":{"prompt_tokens":3,"completion_tokens":4,"new_tokens":1,` + tier + `}}`,
		},
		"/v1/messages": {
			`{"type":"message_start","message":{"id":"a","model":"m","usage":{"input_tokens":3,` + tier + `}}}`,
			`{"type":"content_block_delta","delta":{"type":"text_delta","text":"one"}}`,
			`{"type":"message_delta","usage":{"output_tokens":4,"iterations":[{"type":"message","model":"m","input_tokens":3,"output_tokens":4}]}}`,
		},
		"/v1/responses": {
			`{"type":"response.output_text.delta","delta":"one"}`,
			`{"type":"response.completed","response":{"id":"a","usage":{"input_tokens":3,"output_tokens":4},` +
				`"tool_usage":{"image_gen":{"input_tokens":1,"output_tokens":2,` + tier + `}}}}`,
		},
	} {
		r, err := Read(Find(path), []byte(`{"model":"m","stream":true}`))
		if err != nil {
			t.Fatal(err)
		}
		s := NewStream(r)
		for _, event := range events {
			whole := "data: " + event + "\n\n"
			for _, piece := range []string{whole, whole[:9], whole[9:] + ": a comment", "\n\n"} {
				lent := []byte(piece)
				if _, err := s.Feed(nil, lent); err != nil {
					t.Fatal(err)
				}
				before := fmt.Sprint(*s)
				if clear(lent); fmt.Sprint(*s) != before {
					t.Errorf("%s keeps a part of %q", path, piece)
				}
			}
		}
		if s.Usage.Output < 4 {
			t.Errorf("%s: the usage was not read: %+v", path, s.Usage)
		}
	}
}
