package provider

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// referenceCases has bodies, and what they name as kind:id; a ? marks what is replayed.
var referenceCases = []struct{ body, want string }{
	{`{"input":[{"role":"user","content":[{"type":"input_file","file_id":"f"},{"type":"input_image","file_id":"g"}]}]}`, "file:f file:g"},
	{`{"input":[{"type":"function_call_output","output":[{"type":"input_file","file_id":"f"}]}]}`, "file:f"},
	{`{"messages":[{"content":[{"type":"file","file":{"file_id":"f"}}],"audio":{"id":"a"}}]}`, "file:f item:a?"},
	{`{"images":[{"file_id":"f"}],"mask":{"file_id":"g"}}`, "file:f file:g"},
	{`{"input":[{"type":"item_reference","id":"a"},{"id":"b"},{"id":"c","type":null}]}`, "item:a item:b item:c"},
	{`{"input":[{"type":"reasoning","id":"a"},{"role":"assistant","id":"b"}]}`, "item:a? item:b?"},
	{`{"items":[{"type":"message","type":"item_reference","id":"a","id":"b"}]}`, "item:a item:b"},
	{`{"input":[{"type":"code_interpreter_call","id":"a","container_id":"c"}]}`, "container:c? item:a?"},
	{`{"tools":[{"type":"file_search","vector_store_ids":["v","w"]},{"type":"code_interpreter","container":"c"}]}`, "other:v other:w container:c"},
	{`{"tools":[{"container":{"type":"auto","file_ids":["f"]}},{"environment":{"container_id":"c"}}]}`, "file:f container:c"},
	{`{"prompt":{"id":"p","variables":{"schema":{"file_id":"f"},"file_id":"text"}}}`, "other:p file:f"},
	{`{"container":{"id":"c","skills":[{"skill_id":"pdf"},{"skill_id":"skill_1"}]},"diagnostics":{"previous_message_id":"m"}}`, "container:c other:skill_1 :m?"},
	{`{"messages":[{"content":[{"type":"tool_result","content":[{"source":{"type":"file","file_id":"f"}}]}]}]}`, "file:f"},
	{`{"messages":[{"content":[{"content":{"content":[{"type":"bash_code_execution_output","file_id":"f"}]}}]}]}`, "file:f?"},
	{`{"messages":[{"content":[{"type":"code_execution_output","type":"file","file_id":"f"}]}]}`, "file:f"},
	{`{"type":"code_execution_output","messages":[{"content":[{"document":{"source":{"s3Location":{"uri":"s3://b/o"}}}},{"file_id":"f"}]}]}`, "other:s3://b/o file:f"},
	{`{"messages":[{"content":[{"image_url":{"url":"https://u@GenerativeLanguage.googleapis.com/v1beta/%66iles/x"}}]}]}`, "other:https://u@GenerativeLanguage.googleapis.com/v1beta/%66iles/x"},
	{`{"cachedContent":"c","contents":[{"parts":[{"file_data":{"file_uri":"gs://b/o"}},{"fileData":{"fileUri":"https://generativelanguage.googleapis.com/v1beta/files/x"}}]}]}`,
		"other:c other:gs://b/o other:https://generativelanguage.googleapis.com/v1beta/files/x"},
	{`{"messages":[{"content":[{"video":{"source":{"s3Location":{"uri":"s3://b/o"}}}},{"image_url":{"url":"GS://b/p"}}]}]}`, "other:s3://b/o other:GS://b/p"},
	{`{"data_sources":[{"type":"azure_search","parameters":{"index_name":"i"}}]}`, "other:i"},

	// Spellings that some parser reads as the same name.
	{`{"input":[{"content":[{"file\u005fid":"\u0066"},{"FILE_ID":"g"},{"fileId":"h","fileId":"i"}]}],"vector_ſtore_ids":["v"]}`, "file:f file:g file:h file:i other:v"},

	// Nothing that a provider looks up.
	{`{"contents":[{"parts":[{"fileData":{"fileUri":"https://www.youtube.com/watch?v=1"}},{"functionCall":{"args":{"file_id":"f"}}}]}]}`, ""},
	{`{"messages":[{"content":[{"type":"tool_use","id":"t","input":{"file_id":"f","container":"web"}},{"image_url":{"url":"data:image/png;base64,AA"}}]}]}`, ""},
	{`{"metadata":{"file_id":"f"},"tools":[{"parameters":{"default":{"file_id":"f"}}}],"input":"{\"file_id\":\"f\"}"}`, ""},
	{`{"input":[{"role":"assistant","content":[{"annotations":[{"file_id":"f"}]}]}],"container":null}`, ""},
}

func TestReferencesAreFoundInEveryDialect(t *testing.T) {
	for _, c := range referenceCases {
		refs, err := References([]byte(c.body))
		var got []string
		for _, r := range refs {
			got = append(got, fmt.Sprintf("%s:%s%s", r.Kind, r.ID, map[bool]string{true: "?"}[r.Replayed]))
		}
		if err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%s\n names %q, %v; want %q", c.body, got, err, c.want)
		}
	}
}

func TestReferencesAreBounded(t *testing.T) {
	for body, want := range map[string]string{
		`{"a":` + strings.Repeat("[", maxNesting) + strings.Repeat("]", maxNesting) + `}`: "nested more than",
		`{"file_ids":["f"` + strings.Repeat(`,"f"`, maxReferences) + `]}`:                 "more than 10000 stored objects",
	} {
		if _, err := References([]byte(body)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: %v, want %q", body, err, want)
		}
	}
}

// Writing a body anew, as a provider's parser understands it, reveals no reference that was not found before.
func FuzzReferences(f *testing.F) {
	for _, c := range referenceCases {
		f.Add([]byte(c.body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		found, err := References(body)
		made := Made{Items: true, Found: func(ObjectKind, string) {}}
		made.Write(body)
		made.Read(body)
		var parsed any
		if err != nil || json.Unmarshal(body, &parsed) != nil {
			return
		}
		plain, _ := json.Marshal(parsed)
		again, _ := References(plain)
		for _, r := range again {
			if !slices.ContainsFunc(found, func(o Reference) bool { return o.ID == r.ID && o.Kind == r.Kind }) {
				t.Fatalf("%s hides %+v", body, r)
			}
		}
	})
}

func TestMadeObjectsAreOnlyThoseThatTheProviderWrites(t *testing.T) {
	const stream = `event: response.output_item.added
data: {"type":"response.output_item.added","item":{"id":"ci_1","container_id":"cntr_1"}}

data: {"type":"response.completed","response":{"id":"resp_1","metadata":{"container":{"id":"no"}},"tools":[{"container":{"id":"no"}}],"output":[{"id":"msg_1"}]}}

data: {"type":"content_block_start","content_block":{"type":"tool_use","id":"no","input":{"content":{"content":[{"file_id":"no"}]}},"container":{"id":"no"}}}

data: {"type":"content_block_start","content_block":{"type":"bash_code_execution_tool_result","content":{"content":[{"file_id":"file_1"}]}}}

data: {"type":"message_delta","delta":{"container":{"id":"container_1"}}}

`
	for _, size := range []int{1, 7, len(stream)} {
		var got []string
		m := Made{Items: true, Found: func(kind ObjectKind, id string) { got = append(got, string(kind)+":"+id) }}
		for piece := range slices.Chunk([]byte(stream), size) {
			m.Write(piece)
		}
		if want := "item:ci_1 container:cntr_1 item:msg_1 file:file_1 container:container_1"; strings.Join(got, " ") != want {
			t.Errorf("in pieces of %d: %q, want %q", size, got, want)
		}
	}
}
