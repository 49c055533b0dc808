package main

import (
	"os"
	"regexp"
	"testing"
)

func TestTheClientsHaveTheVersionOfTheLatestRelease(t *testing.T) {
	find := func(file, pattern string) [][][]byte {
		text, err := os.ReadFile("../../../" + file)
		found := regexp.MustCompile(pattern).FindAllSubmatch(text, -1)
		if err != nil || found == nil {
			t.Fatalf("%s has no %s: %v", file, pattern, err)
		}
		return found
	}
	latest := string(find("docs/upgrading.md", `(?m)^\| (\d+\.\d+\.\d+) \|`)[0][1])
	const npmVersion = `"name": "@bursar-dev/client",\s+"version": "([^"]+)"`
	for file, pattern := range map[string]string{
		pythonDir + "__init__.py":             `__version__ = "([^"]+)"`,
		"client/typescript/package.json":      npmVersion,
		"client/typescript/package-lock.json": npmVersion,
	} {
		for _, found := range find(file, pattern) {
			if got := string(found[1]); got != latest {
				t.Errorf("%s has the version %s, and the latest release in docs/upgrading.md is %s", file, got, latest)
			}
		}
	}
}
