package reference

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/bursar-dev/bursar/internal/tools/reference/example"
)

const examplesHeading = "Examples"

// In this text, ~ stands for a backquote.
const storyIntroduction = `The examples of both planes tell one story. The company Acme gives its own support team a budget and a key, and sells credits to its customer Globex. A test sends each request to a node, and the pages show the node's whole response.

To follow the story, [start a node](../quick-start.md), and do not open its setup link. Set ~ROOT_TOKEN~ to the content of the file ~root-token~ in the node's data directory, and run the commands in the order below. The commands use a node's default addresses. When a later command needs a value from a response, the example names the shell variable to set.

Your times and generated values will differ. In the responses, a value such as ~key_EXAMPLE1~ stands for a generated id or secret. The fields ~index~, ~leased~ and ~hint~, and all hashes, show fixed values in place of values that vary.`

// shownStep is a step of the story with the route that serves it.
type shownStep struct {
	example.Step
	operation *operation
}

func (s shownStep) isError() bool { return s.Status >= http.StatusBadRequest }

var pathParameter = regexp.MustCompile(`\{\w+\}`)

// operationOf returns the route that serves a step, or nil. As in the server, a literal segment beats a parameter.
func (d *document) operationOf(step example.Step) (found *operation) {
	path, _, _ := strings.Cut(step.Target(), "?")
	for _, o := range d.operations {
		if o.method != step.Method() {
			continue
		}
		pattern := regexp.MustCompile("^" + pathParameter.ReplaceAllString(o.path, "[^/]+") + "$")
		isMoreLiteral := found == nil || strings.Count(o.path, "{") < strings.Count(found.path, "{")
		if isMoreLiteral && pattern.MatchString(path) {
			found = o
		}
	}
	return found
}

// attachExamples gives each route its examples, and returns them in the story's order.
func attachExamples(steps []example.Step, control, data *document) ([]shownStep, error) {
	var story []shownStep
	for _, step := range steps {
		plane := control
		if step.IsDataPlane {
			plane = data
		}
		shown := shownStep{step, plane.operationOf(step)}
		if shown.operation == nil {
			return nil, fmt.Errorf("%s: no route serves %s", example.File, step.Request)
		}
		if isInIndex := shown.isError() && !step.IsDataPlane; !isInIndex {
			shown.operation.examples = append(shown.operation.examples, shown)
		}
		story = append(story, shown)
	}
	return story, nil
}

func (d *document) writeStory(p *page, story []shownStep) {
	p.block("## " + examplesHeading)
	p.block(backquoted(storyIntroduction))
	var lines []string
	for _, step := range story {
		file := step.operation.file
		if step.isError() && !step.IsDataPlane {
			file = controlIndex
		}
		lines = append(lines, fmt.Sprintf("%d. %s", len(lines)+1, d.link(step.Title, file, step.heading())))
	}
	p.block(join("\n", lines...))
}

func (s shownStep) heading() string { return "Example: " + s.Title }

func (d *document) writeExample(p *page, step shownStep) {
	level := "#### "
	if d.file == controlIndex {
		level = "### "
	}
	p.block(level + step.heading())
	p.block(step.Note)
	p.fenced("sh", step.Curl())
	status := fmt.Sprintf("%d %s", step.Status, http.StatusText(step.Status))
	switch {
	case step.Response != nil:
		p.block("The response is " + code(status) + ":")
		p.fenced("json", example.Format(step.Response))
	case step.Lines != nil:
		p.block("The response is " + code(status) + ":")
		p.fenced("text", strings.Join(step.Lines, "\n"))
	default:
		p.block("The response is " + code(status) + ", without a body.")
	}
	var saved []string
	for _, s := range step.Saves {
		saved = append(saved, "this "+code(s.Field)+" as "+code("$"+s.Variable))
	}
	if len(saved) > 0 {
		p.block(d.link("Later examples", controlIndex, examplesHeading) + " use " + join(", and ", saved...) + ".")
	}
}
