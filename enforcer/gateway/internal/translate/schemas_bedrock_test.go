package translate

import (
	"fmt"
	"strings"
	"testing"
)

func TestBedrockEnforcesASmallSchemaButNoStrictTool(t *testing.T) {
	to := Target{API: Messages, Family: "us.anthropic.claude-opus-5-5", Bedrock: true, Features: map[string]bool{quirkSchemas: true}}
	for size, want := range map[int]string{64: "tools.strict", 65: "text.format tools.strict"} {
		var names []string
		for i := range size {
			names = append(names, fmt.Sprintf(`"p%d"`, i))
		}
		schema := `{"type":"object","properties":{` + strings.Join(names, ":{},") + `:{}},"required":[` + strings.Join(names, ",") + `]}`
		const tool = `{"type":"function","name":"f","strict":true,"parameters":{"type":"object","properties":{}}}`
		body := `{"input":"Hi","tools":[` + tool + `],"text":{"format":{"type":"json_schema","schema":` + schema + `}}}`
		if call, _, err := Request(Responses, []byte(body), false, to); err != nil || strings.Join(call.Dropped, " ") != want {
			t.Errorf("%d properties: %+v, %v", size, call, err)
		}
	}
}
