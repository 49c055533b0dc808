package admin

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A field that lacks its tag escapes a rule without any sign. These tests find such fields.

// requestTypes returns the type of each operation's body.
func requestTypes() map[string]reflect.Type {
	document := describedAPI().OpenAPI()
	types := map[string]reflect.Type{}
	for _, item := range document.Paths {
		for _, op := range []*huma.Operation{item.Put, item.Post} {
			if op == nil || op.RequestBody == nil || op.RequestBody.Content[api.TypeJSON] == nil {
				continue
			}
			if ref := op.RequestBody.Content[api.TypeJSON].Schema.Ref; ref != "" {
				types[op.OperationID] = document.Components.Schemas.TypeFromRef(ref)
			}
		}
	}
	return types
}

// eachWritable visits the fields that a request can set, at any depth, with the name of the type that has each.
func eachWritable(s *change.Setting, visit func(owner string, f *change.Setting)) {
	owner := s.Type
	for len(s.Fields) > 0 && owner.Kind() != reflect.Struct {
		owner = owner.Elem()
	}
	for _, f := range s.Fields {
		if !f.ReadOnly {
			visit(owner.Name(), f)
			eachWritable(f, visit)
		}
	}
}

// releasedRequests returns what a release's requests had, by type.
func releasedRequests(t *testing.T, commit string) map[string]string {
	surface, err := os.ReadFile("../internal/tools/compat/testdata/releases/" + commit + "/surface.txt")
	if err != nil {
		t.Fatal(err)
	}
	types := map[string]string{}
	for _, match := range regexp.MustCompile(`(?m)^request (\w+):(.*)`).FindAllStringSubmatch(string(surface), -1) {
		types[match[1]] = match[2] + " "
	}
	return types
}

func TestAFieldThatAReleaseLacksSurvivesItsPuts(t *testing.T) {
	t.Parallel()
	upgrading, err := os.ReadFile("../docs/upgrading.md")
	if err != nil {
		t.Fatal(err)
	}
	types, compared := requestTypes(), 0
	for _, release := range regexp.MustCompile(`(?m)^\| ([\d.]+) \| (\w+) \| (\d+) \|`).FindAllStringSubmatch(string(upgrading), -1) {
		version, _ := strconv.Atoi(release[3])
		if version < int(schema.OldestServingVersion) { // only the last release has a record
			continue
		}
		released := releasedRequests(t, release[2])
		for id := range types {
			neverChanges := strings.HasPrefix(id, "put-credit-")
			if !strings.HasPrefix(id, "put-") || neverChanges {
				continue
			}
			eachWritable(change.OfType(types[id]), func(owner string, f *change.Setting) {
				fields, hadType := released[owner]
				if hadType {
					compared++
				}
				hadField := strings.Contains(fields, " "+f.Name+"=") || strings.Contains(fields, " "+f.Name+" ")
				isNew := hadType && !hadField
				if isNew && !f.Stays {
					t.Errorf(`%s by a program for %s clears %s.%s; give it the tag omitted:"stays"`, id, release[1], owner, f.Name)
				}
			})
		}
	}
	if compared == 0 {
		t.Error("no field was compared, so the release's record was not read")
	}
}

func TestEveryInputThatLooksLikeAnAddressOrAURLIsMarkedOrExcused(t *testing.T) {
	t.Parallel()
	excused := []string{
		"Default.subject", "DefaultSimulation.subject", // a subject's name
		"Question.member",                                              // an id
		"Account.help_url", "Provider.base_url", "CostReport.base_url", // public, or with a credential beside it
	}
	for id, body := range requestTypes() {
		eachWritable(change.OfType(body), func(owner string, f *change.Setting) {
			mayBeAddress := strings.HasSuffix(f.Name, "member") || f.Name == "subject"
			switch {
			case slices.Contains(excused, owner+"."+f.Name):
			case f.SecretURL && f.Name != "url":
				t.Errorf("%s.%s: api.KeepURL and the test with markers know a marked URL as url", owner, f.Name)
			case mayBeAddress && f.Tag("address") == "", strings.HasSuffix(f.Name, "url") && !f.SecretURL:
				t.Errorf("%s: %s.%s lacks the tag address or secret", id, owner, f.Name)
			}
		})
	}
	files, _ := filepath.Glob("internal/*/*.go")
	for _, file := range files {
		source, _ := os.ReadFile(file)
		for line := range strings.Lines(string(source)) {
			if addressFilter.MatchString(line) && !strings.Contains(line, " address:") {
				t.Errorf("%s: this filter lacks the tag address: %s", file, line)
			}
		}
	}
}

var addressFilter = regexp.MustCompile(`query:"(\w*member|subject)"`)
