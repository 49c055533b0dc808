package archtest

import (
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// linkedBy returns what a package imports, directly or through others of ours, on any system. The keys are
// folders of ours and import paths of others; each value is a folder that imports it.
func linkedBy(t *testing.T, folder string) map[string]string {
	t.Helper()
	imports := map[string][]string{}
	for _, s := range sources(t) {
		for _, spec := range s.ast.Imports {
			if imported, _ := strconv.Unquote(spec.Path.Value); !s.test {
				imports[path.Dir(s.path)] = append(imports[path.Dir(s.path)], strings.TrimPrefix(imported, module+"/"))
			}
		}
	}
	linked := map[string]string{}
	for queue := []string{folder}; len(queue) > 0; queue = queue[1:] {
		for _, imported := range imports[queue[0]] {
			if linked[imported] == "" {
				linked[imported] = queue[0]
				queue = append(queue, imported)
			}
		}
	}
	return linked
}

func isRigOrTool(folder string) bool {
	return strings.HasPrefix(folder, "internal/test/") || strings.HasPrefix(folder, "internal/tools/") || folder == adminInternal+"admintest"
}

func TestTheProgramLinksTheHelpersOfInternalAndNoRigOrTool(t *testing.T) {
	linked := linkedBy(t, "cmd/bursar")
	for _, folder := range slices.Sorted(maps.Keys(linked)) {
		if isRigOrTool(folder) {
			t.Errorf("%s imports %s, and so puts it into the program", linked[folder], folder)
		}
	}
	for _, s := range sources(t) {
		if folder := path.Dir(s.path); s.folder == "internal" && folder != modelCall && !isRigOrTool(folder) && linked[folder] == "" {
			t.Errorf("%s: the program does not link %s: move it to internal/test or internal/tools", s.path, folder)
		}
	}
}

// The gateway runs inside a node or by itself, and its crash must not harm the ledger.
func TestTheGatewayReachesNodesOnlyThroughTheClient(t *testing.T) {
	for _, s := range sources(t) {
		if !isWithin(s.path, gatewayFolder) {
			continue
		}
		for _, spec := range s.ast.Imports {
			imported, _ := strconv.Unquote(spec.Path.Value)
			below, ours := strings.CutPrefix(imported, module+"/")
			if ours && !isWithin(below, gatewayFolder) && !isWithin(below, "client") && !isWithin(below, "internal") {
				t.Errorf("%s: the gateway must not import %s: ask the node through package client", s.at(spec), below)
			}
		}
	}
}

func TestTheClientLinksOnlyWhatItSharesWithTheGateway(t *testing.T) {
	for _, sdk := range []string{"client", "client/export", "client/parquet"} {
		for imported, importer := range linkedBy(t, sdk) {
			host, _, _ := strings.Cut(imported, "/")
			if _, ours := mayImport[host]; ours && !isWithin(imported, "client") && !isWithin(imported, modelCall) {
				t.Errorf("%s imports %s, so every user of %s compiles it", importer, imported, sdk)
			}
		}
	}
}
