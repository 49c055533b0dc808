package manual

import (
	"fmt"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// A program runs one example once, in the account that $ACCOUNT names. It adds what the example
// leaves to its reader, and prints modelCalled or the code of a refusal.
type program struct {
	page         string
	command, env []string
}

var (
	shownEndpoint = regexp.MustCompile(`http://[\d.]+:7070`)
	shownCall     = regexp.MustCompile(`(//|\.\.\.  #) call the model`)
)

// adaptCode points code at the test's node. account is an expression, and printer a function of the code's language.
func adaptCode(code, endpoint, account, printer string) string {
	code = shownEndpoint.ReplaceAllLiteralString(code, endpoint)
	code = shownCall.ReplaceAllLiteralString(code, fmt.Sprintf("%s(%q);", printer, modelCalled))
	return strings.ReplaceAll(code, `"acme"`, account)
}

func save(t *testing.T, dir, name, text string) string {
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), e2e.ModePrivate); err != nil {
		t.Fatal(err)
	}
	return path
}

// runGo runs the go command in the checkout.
func runGo(t *testing.T, verb string, args ...string) string {
	cmd := exec.Command("go", append([]string{verb, "-buildvcs=false", "-ldflags=-s -w"}, args...)...)
	cmd.Dir = docs + ".."
	cmd.Env = append(cmd.Environ(), "BURSAR_PROGRAM="+e2e.Program(t), "TMPDIR="+e2e.DataDir(t), "GOTMPDIR="+t.TempDir())
	cmd.Env = append(cmd.Env, suite.LessCollection)
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, output)
	}
	return string(output)
}

// clientSource returns a folder of a client. It lists the folder, so that `go test` notices a change in it.
func clientSource(t *testing.T, folder string) string {
	dir, err := filepath.Abs(docs + "../client/" + folder)
	if err == nil {
		_, err = os.ReadDir(dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// goExamples returns those of the package comment and the package's Example, as bodies of a func() error.
func goExamples(t *testing.T) (all []example) {
	file, err := parser.ParseFile(token.NewFileSet(), "", read(t, "../client/doc.go"), parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range new(comment.Parser).Parse(file.Doc.Text()).Content {
		if code, ok := b.(*comment.Code); ok && checksOrReserves.MatchString(code.Text) {
			all = append(all, example{"client/doc.go", code.Text})
		}
	}
	body := regexp.MustCompile(`(?ms)^func Example\(\) (\{.*?^\})`).FindStringSubmatch(read(t, "../client/example_test.go"))
	if len(all) == 0 || body == nil {
		t.Fatal("the package comment's examples or the function Example are missing")
	}
	return append(all, example{"client/example_test.go", "func() " + body[1] + "()\nreturn nil\n"})
}

// goFrame has all examples, so that they share one link.
const goFrame = `package main

import ("context"; "crypto/rand"; "errors"; "fmt"; "os"; "time"; "github.com/bursar-dev/bursar/client")

func main() {
	ctx, reply := context.Background(), struct{ ID string }{rand.Text()}
	c, err := client.New(client.Options{Endpoints: []string{"http://127.0.0.1:7070"}, Token: os.Getenv("APP_TOKEN")})
	if err != nil {
		panic(err)
	}
	err = map[string]func() error{%s}[os.Args[1]]()
	c.Close()
	if denied, ok := errors.AsType[*client.DeniedError](err); ok {
		fmt.Println(denied.Decision.Code)
	} else if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}
`

func goPrograms(t *testing.T, endpoint string) (all []program) {
	dir := t.TempDir()
	binary := filepath.Join(dir, "examples")
	var functions strings.Builder
	for i, e := range goExamples(t) {
		fmt.Fprintf(&functions, "\"%d\": func() error {\n%s},\n", i, e.code)
		all = append(all, program{page: e.page, command: []string{binary, strconv.Itoa(i)}})
	}
	source := adaptCode(fmt.Sprintf(goFrame, &functions), endpoint, `os.Getenv("ACCOUNT")`, "fmt.Println")
	runGo(t, "build", "-o", binary, save(t, dir, "main.go", source))
	return all
}

const pythonFrame = `import os
from types import SimpleNamespace as Stub
import bursar

def create(**request):
    ...  # call the model
    return Stub(usage={"prompt_tokens": 800, "completion_tokens": 400, "total_tokens": 1200})

openai, messages, token = Stub(chat=Stub(completions=Stub(create=create))), [], os.environ["APP_TOKEN"]
try:
    with bursar.Client(["http://127.0.0.1:7070"], token) as client:
        %s
except bursar.DeniedError as denied:
    print(denied.code)
`

func pythonPrograms(t *testing.T, endpoint string) (all []program) {
	python := os.Getenv("BURSAR_CLIENT_PYTHON")
	if python == "" {
		e2e.NotInstalled(t, "BURSAR_CLIENT_PYTHON does not name a Python with httpx")
	}
	env := []string{"PYTHONPATH=" + filepath.Dir(clientSource(t, "python/src/bursar")), "PYTHONPYCACHEPREFIX=" + t.TempDir()}
	for _, e := range examplesIn(t, "python") {
		source := fmt.Sprintf(pythonFrame, strings.ReplaceAll(e.code, "\n", "\n        "))
		all = append(all, program{e.page, []string{python, "-c", adaptCode(source, endpoint, `os.environ["ACCOUNT"]`, "print")}, env})
	}
	return all
}

const typeScriptFrame = `%s
import * as bursar from "@bursar-dev/client";
const token = process.env.APP_TOKEN!;
const client = new bursar.Client({ endpoints: ["http://127.0.0.1:7070"], token });
try {
%s
} catch (error) {
  if (!(error instanceof bursar.DeniedError)) throw error;
  console.log(error.code);
}
await client.close();
`

// typeScriptPrograms compiles the examples beside a copy of the client's source.
func typeScriptPrograms(t *testing.T, endpoint string) (all []program) {
	src, dir := clientSource(t, "typescript/src"), t.TempDir()
	tsc := filepath.Join(src, "../node_modules/typescript/bin/tsc")
	node, err := exec.LookPath("node")
	if _, missing := os.Stat(tsc); err != nil || missing != nil {
		e2e.NotInstalled(t, "Node is missing, or `npm ci` has not run in client/typescript")
	}
	if err := os.CopyFS(filepath.Join(dir, "src"), os.DirFS(src)); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"package.json", "tsconfig.json"} {
		save(t, dir, name, read(t, "../client/typescript/"+name))
	}
	imports := regexp.MustCompile(`(?m)^import .*\n`)
	for i, e := range examplesIn(t, "ts") {
		source := fmt.Sprintf(typeScriptFrame, strings.Join(imports.FindAllString(e.code, -1), ""), imports.ReplaceAllString(e.code, ""))
		name := fmt.Sprint("example", i)
		save(t, dir, "src/"+name+".ts", adaptCode(source, endpoint, "process.env.ACCOUNT!", "console.log"))
		all = append(all, program{page: e.page, command: []string{node, filepath.Join(dir, "dist", name+".js")}})
	}
	if output, err := exec.Command(node, tsc, "-p", dir, "--noCheck", "--declaration", "false").CombinedOutput(); err != nil {
		t.Fatalf("tsc: %v\n%s", err, output)
	}
	return all
}
