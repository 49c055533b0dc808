package provider

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const sdkNamesFile = "testdata/sdk_names.txt"

func sdkNames(t *testing.T) (versions string, lines []string) {
	t.Helper()
	b, err := os.ReadFile(sdkNamesFile)
	if err != nil {
		t.Fatal(err)
	}
	lines = strings.Split(strings.TrimSpace(string(b)), "\n")
	return strings.TrimPrefix(lines[0], "# "), lines[1:]
}

// mapped reports whether the tables have a row for a path such as usage.prompt_tokens_details.cached_tokens.
func mapped(table fields, path string) bool {
	name, rest, deeper := strings.Cut(path, ".")
	switch f := table[name]; {
	case f.kind == isIgnored:
		return f.why != ""
	case !deeper:
		return f.kind != isUnknown && f.kind != isObject
	case name == "iterations", name == "image_gen":
		return f.kind == isText && mapped(usageFields, rest)
	default:
		return mapped(f.members, rest)
	}
}

func has[V any](table map[string]V) func(string) bool {
	return func(name string) bool { _, ok := table[name]; return ok }
}

var sdkTables = map[string]struct {
	name string
	has  func(string) bool
}{
	"field": {"fields.go", func(path string) bool {
		return mapped(fields{"usage": object(usageFields), "svg_usage": object(usageFields), "tool_usage": object(toolUsageFields)}, path)
	}},
	"tier":        {"tiers", has(tiers)},
	"speed":       {"speeds", has(speeds)},
	"iteration":   {"iterationKinds", has(iterationKinds)},
	"refusal":     {"billedRefusals", has(billedRefusals)},
	"ttl":         {"cacheTTLs", has(cacheTTLs)},
	"tool":        {"toolKinds", func(name string) bool { return has(toolKinds)(unversioned(name)) }},
	"server_tool": {"serverTools", func(name string) bool { return has(serverTools)(name) && has(toolKinds)(serverTools[name]) }},
	"item": {"itemTools", func(name string) bool { // only a call runs a tool
		return !strings.HasSuffix(name, "_call") || has(itemTools)(name) && has(toolKinds)(itemTools[name])
	}},
}

func TestSDKNamesAreMapped(t *testing.T) {
	_, lines := sdkNames(t)
	found := map[string]bool{}
	for _, line := range lines {
		kind, name, _ := strings.Cut(line, " ")
		found[kind] = true
		if table := sdkTables[kind]; table.has == nil || !table.has(name) {
			t.Errorf("an SDK has the %s %q; map it in %s, or say there why it changes no price", kind, name, table.name)
		}
	}
	for kind, table := range sdkTables {
		if !found[kind] {
			t.Errorf("%s lists no %s, so its script no longer finds them", sdkNamesFile, kind)
		}
		if table.has("usage.next_months_call") {
			t.Errorf("the check of a %s accepts any name", kind)
		}
	}
}

func TestSDKNamesAreOfThePinnedVersions(t *testing.T) {
	pins, err := os.ReadFile("../../../enforcer/gateway/testdata/clients/requirements.txt")
	if err != nil {
		t.Fatal(err)
	}
	versions, _ := sdkNames(t)
	for version := range strings.FieldsSeq(versions) {
		if !strings.Contains("\n"+string(pins), "\n"+version+"\n") {
			t.Errorf("%s is of %s, which is not the pinned version; run testdata/sdk_names.py", sdkNamesFile, version)
		}
	}
}

func TestSDKNamesAreThoseOfTheInstalledSDKs(t *testing.T) {
	python := os.Getenv("BURSAR_PYTHON")
	if python == "" {
		t.Skip("set BURSAR_PYTHON to a Python with the packages in enforcer/gateway/testdata/clients/requirements.txt")
	}
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), python, "-B", "testdata/sdk_names.py")
	cmd.Env, cmd.Stderr = []string{}, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %s", err, &stderr)
	}
	versions, want := sdkNames(t)
	if diff := cmp.Diff(append([]string{"# " + versions}, want...), strings.Split(strings.TrimSpace(string(out)), "\n")); diff != "" {
		t.Errorf("install the pinned SDKs, or write %s anew with testdata/sdk_names.py (-listed +installed):\n%s", sdkNamesFile, diff)
	}
}
