package clients

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

func TestTheControlPlanesTypesAreNotStale(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	sources(t, ".", "client/python/src", "client/typescript/src", "internal/tools/clientgen")
	document, err := exec.Command(e2e.Program(t), "openapi").Output()
	if err != nil {
		t.Fatal(err)
	}
	check := exec.Command("go", "run", "./internal/tools/clientgen", "-check")
	check.Env = append(check.Environ(), suite.LessCollection)
	check.Dir, check.Stdin = root, bytes.NewReader(document)
	if text, err := check.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
}

// These types are written by hand, because they are the clients' own interface.
func TestTheDataPlanesTypesHaveEveryField(t *testing.T) {
	t.Parallel()
	setByReserve := map[string]bool{"reserve_ttl_ms": true, "on_expiry": true}
	for _, file := range []string{"client/python/src/bursar/wire.py", "client/typescript/src/wire.ts"} {
		text, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		for _, v := range []any{client.CheckRequest{}, client.Event{}, client.IngestResponse{}, client.Rejection{}} {
			for _, field := range reflect.VisibleFields(reflect.TypeOf(v)) {
				name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
				if name != "" && name != "-" && !setByReserve[name] && !regexp.MustCompile(`(?m)^ +`+name+`\??: `).Match(text) {
					t.Errorf("%s lacks %s of %T", file, name, v)
				}
			}
		}
	}
}
