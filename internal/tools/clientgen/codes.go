package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// dataPlaneFile is the source of the data plane's OpenAPI document. Its ${names} stand for limits.
const dataPlaneFile = "enforcer/server/openapi.yaml"

// retriedCodes have no class, because the clients retry them and then report that Bursar is unavailable.
var retriedCodes = []string{"internal", "request_timeout", "unavailable"}

// addCodes adds a type for each set of codes to schemas, and gives it to the fields that have such a code. It returns
// the error codes that get a class.
func addCodes(schemas map[string]*schema, dataPlane string) (problems []string, err error) {
	text, err := os.ReadFile(dataPlane)
	if err != nil {
		return nil, err
	}
	var d struct {
		Components struct {
			Schemas map[string]struct {
				Codes map[string]string `yaml:"x-enumDescriptions"`
			}
		}
	}
	if err := yaml.Unmarshal(regexp.MustCompile(`\$\{\w+\}`).ReplaceAll(text, []byte("0")), &d); err != nil {
		return nil, fmt.Errorf("%s: %w", dataPlane, err)
	}
	codes := func(name string) []string { return sorted(d.Components.Schemas[name].Codes) }
	all := codes("ErrorCode")
	for _, code := range schemas["Problem"].Properties["code"].Examples {
		all = append(all, fmt.Sprint(code))
	}
	if !slices.Contains(all, "conflict") {
		return nil, errors.New("the OpenAPI document does not list the control plane's error codes")
	}
	all = slices.Compact(slices.Sorted(slices.Values(all)))
	problems = slices.DeleteFunc(slices.Clone(all), func(code string) bool { return slices.Contains(retriedCodes, code) })
	for status := 300; status < 500; status++ { // of responses that are not Bursar's
		if http.StatusText(status) != "" {
			all = append(all, fmt.Sprint("http_", status))
		}
	}
	schemas["ErrorCode"] = enumOf(all)
	schemas["DecisionCode"] = enumOf(append(codes("DecisionCode"), "unavailable")) // a client that fails open
	schemas["RejectionCode"] = enumOf(codes("RejectionCode"))
	schemas["WarningCode"] = enumOf(codes("WarningCode"))
	for object, name := range map[string]string{"Problem": "ErrorCode", "CheckResponse": "DecisionCode", "Warning": "WarningCode"} {
		schemas[object].Properties["code"] = &schema{Ref: name}
	}
	return problems, nil
}

func errorClass(code string) string { return capitalized(code) + "Error" }

func pythonProblems(codes []string) string {
	var classes, names, table strings.Builder
	for _, code := range codes {
		fmt.Fprintf(&classes, "\n\nclass %s(ProblemError):\n    \"\"\"An error response with the code %s.\"\"\"\n", errorClass(code), code)
		fmt.Fprintf(&names, "    %q,\n", errorClass(code))
		fmt.Fprintf(&table, "    %q: %s,\n", code, errorClass(code))
	}
	return fmt.Sprintf("# %s\n\"\"\"A subclass of ProblemError for each error code.\"\"\"\n\nfrom .errors import ProblemError\n\n"+
		"__all__ = [\n%s]\n%s\n\nBY_CODE: dict[str, type[ProblemError]] = {\n%s}\n", header, &names, &classes, &table)
}

func typescriptProblems(codes []string) string {
	var classes, table strings.Builder
	for _, code := range codes {
		fmt.Fprintf(&classes, "\n/** An error response with the code %s. */\nexport class %s extends ProblemError {\n  override name = %[2]q;\n}\n", code, errorClass(code))
		fmt.Fprintf(&table, "  [%q, %s],\n", code, errorClass(code))
	}
	return fmt.Sprintf("// %s\n\nimport { ProblemError } from \"./errors.js\";\n%s\n"+
		"export const problemClasses: ReadonlyMap<string, typeof ProblemError> = new Map([\n%s]);\n", header, &classes, &table)
}
