package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonbound"
)

func TestOneMoreThanALimitIsRefusedByThatLimit(t *testing.T) {
	t.Parallel()
	event := "data: " + strings.Repeat("x", bodies.MaxEvent+1<<16)
	var parameters strings.Builder
	for i := range 128 {
		fmt.Fprintf(&parameters, `,"p%d":0`, i)
	}
	for want, members := range map[string]string{
		"more than 10000 levels":   `,"x":` + strings.Repeat("[", jsonbound.MaxDepth) + strings.Repeat("]", jsonbound.MaxDepth),
		"more than 128 parameters": parameters.String(),
		"stream is over 32 MiB":    `,"stream":true`,
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, 1<<40, func(w http.ResponseWriter, _ *http.Request, _ string) {
				w.Header().Set("Content-Type", "text/event-stream")
				io.WriteString(w, event)
			})
			if status, _, got := r.post(chatPath, `{"model":"m",`+hello+members+`}`); status < 400 || !strings.Contains(got, want) {
				t.Errorf("%d %.200s, want %q", status, got, want)
			}
		})
	}
}
