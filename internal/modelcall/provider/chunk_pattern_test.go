package provider

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

// patternChangesNothing passes events through a stream that uses patterns and one that parses each. It returns how many matched.
func patternChangesNothing(t *testing.T, events []string) (matched int) {
	r := &Request{Endpoint: Find("/v1/chat/completions"), Choices: 1, Stream: true, HideUsage: true}
	with, without := NewStream(r), NewStream(r)
	for i, d := range events {
		event, probe := []byte("data: "+d+"\n\n"), with.pattern
		if _, ok := probe.match(data(event)); ok {
			matched++
		}
		without.pattern = chunkPattern{}
		if got, want := with.Pass(event), without.Pass(event); !bytes.Equal(got, want) || !reflect.DeepEqual(with.Answer, without.Answer) {
			t.Fatalf("after %q:\n got %q, %+v\nwant %q, %+v", events[:i+1], got, with.Answer, want, without.Answer)
		}
	}
	return matched
}

// In these events, $ stands for a string that varies.
var chunkForms = []string{
	`{"id":"a","model":"m","choices":[{"index":0,"delta":{"content":$},"finish_reason":null}],"usage":null,"obfuscation":$}`,
	`{"id":"b","service_tier":"flex","choices":[{"delta":{"role":"assistant","reasoning_content":$}}]}`,
	`{"obfuscation":$,"choices":[{"delta":{"tool_calls":[{"function":{"arguments":$}}]}}]}`,
	`{"choices":[{"delta":{"content":$,"reasoning":$}}]}`,
	`{"choices":[{"delta":{"content":$}},{"delta":{"content":"two"}}]}`,
	`{"choices":[{"text":$}],"delta":$}`,
	`{"delta":"transcript","choices":[{"delta":{"content":$}}]}`,
	`{"choices":[{"delta":{"content":$},"finish_reason":"stop"}],"usage":{"prompt_tokens":3,"completion_tokens":9}}`,
	`{"choices":[{"delta":{"content":$},"usage":{"prompt_tokens":3,"completion_tokens":9}}]}`,
	`{"choices":[{"delta":{"content":$}}],"error":{"message":$}}`,
	`{"choices":[{"delta":{"content":$}}],"obfuscation":$`,
	`[DONE]`,
}

func TestAPatternReadsEventsAsParsingDoes(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	values := []string{`"word"`, `" two words"`, `"é"`, `""`, `"a\nb"`, `"\""`, `"\\"`, `"a","content":"b"`, `null`, `"open`}
	for range 2000 {
		var events []string
		for form := chunkForms[0]; len(events) < 12; {
			if r.IntN(3) == 0 {
				form = chunkForms[r.IntN(len(chunkForms))]
			}
			d := form
			for strings.Contains(d, "$") {
				d = strings.Replace(d, "$", values[r.IntN(len(values))], 1)
			}
			events = append(events, d)
		}
		patternChangesNothing(t, events)
	}
}

func TestOpenAIsPaddedEventsMatchAPattern(t *testing.T) {
	var events []string
	for n := range 10 {
		events = append(events, strings.ReplaceAll(chunkForms[0], "$", `"`+strings.Repeat("x", n+1)+`"`))
	}
	if matched := patternChangesNothing(t, events); matched != 9 {
		t.Errorf("%d of 10 events matched, want all but the first", matched)
	}
}

func FuzzChunkPattern(f *testing.F) {
	for _, form := range chunkForms {
		f.Add(form, `"a"`, `"b\""`)
	}
	f.Fuzz(func(t *testing.T, form, a, b string) {
		patternChangesNothing(t, []string{strings.ReplaceAll(form, "$", a), strings.ReplaceAll(form, "$", b), strings.ReplaceAll(form, "$", a)})
	})
}
