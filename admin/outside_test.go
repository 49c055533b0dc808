package admin

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

func TestMeSaysWhereTheGatewayIs(t *testing.T) {
	p := newPlane(t)
	for _, c := range []struct{ configured, host, want string }{
		{"", "node-1:7080", ""},
		{"https://ai.example.com/llm", "node-1:7080", "https://ai.example.com/llm"},
		{"http://10.0.0.1:9060", "localhost:7080", "http://10.0.0.1:9060"},
		{"http://0.0.0.0:9060", "node-1:7080", "http://node-1:9060"},
		{"http://[::]:9060", "bursar.example.com", "http://bursar.example.com:9060"},
		{"http://[::]:9060", "[::1]:7080", "http://[::1]:9060"},
	} {
		config := p.config()
		config.Outside.GatewayURL = c.configured
		r, w := httptest.NewRequest(http.MethodGet, "http://"+c.host+"/v1/me", nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+p.root)
		New(config).ServeHTTP(w, r)
		var me client.Me
		if err := json.Unmarshal(w.Body.Bytes(), &me); err != nil || me.GatewayURL != c.want || !me.Operator {
			t.Errorf("gateway at %q, asked at %s: %s, want %q", c.configured, c.host, w.Body, c.want)
		}
	}
}
