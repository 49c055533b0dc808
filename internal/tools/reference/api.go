package reference

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/tools/reference/example"
)

// document is the part of an OpenAPI document that a page shows.
type document struct {
	Info       struct{ Description string }
	Tags       []tag
	Paths      map[string]map[string]*operation
	Components struct{ Schemas map[string]*schema }

	// operations are sorted by path and method.
	operations []*operation
	// commonParameters are the rows of the parameters that many routes have.
	commonParameters map[[4]string]bool

	// The following files are paths below docs/reference.

	// file is the page that is being written. Links are relative to it.
	file string
	// commonFile is the page that describes the common parameters.
	commonFile string
	// typeFiles has the page of each type.
	typeFiles map[string]string
}

type tag struct{ Name, Description string }

type operation struct {
	Summary, Description string
	Tags                 []string
	Deprecated           bool
	Permission           string `json:"x-permission"`
	Parameters           []parameter
	RequestBody          *body
	Responses            map[string]*body

	method, path string
	// file is the page that describes the route.
	file     string
	examples []shownStep
}

func (o *operation) route() string { return o.method + " " + o.path }

func (o *operation) tag() string { return append(o.Tags, "other")[0] }

// schemas returns the schemas of the route's parameters, its request and its successful responses.
func (o *operation) schemas() (all []*schema) {
	for _, x := range o.Parameters {
		all = append(all, x.Schema)
	}
	bodies := []*body{o.RequestBody}
	for status, response := range o.Responses {
		if status < "400" {
			bodies = append(bodies, response)
		}
	}
	for _, b := range bodies {
		if b != nil {
			all = append(all, b.Content[typeJSON].Schema)
		}
	}
	return all
}

type parameter struct {
	Name, In, Description string
	Required              bool
	Schema                *schema
}

// body is a request's body or a response.
type body struct {
	Description string
	Headers     map[string]parameter
	Content     map[string]struct{ Schema *schema }
}

const (
	typeJSON    = "application/json"
	typeMsgpack = "application/msgpack"
	typeProblem = "application/problem+json"
)

const dataFile = "data-api.md"

const dataIntroduction = "Every error is a [Problem](#problem-object) with one of the [error codes](#errorcode-values). " +
	"[Error codes](errors.md) has the remedies. " +
	"For the OpenAPI document, run `bursar openapi --plane data` or get `/openapi.json`. " +
	"Budgets are configured on the [control plane](control-api.md). " +
	"The examples on this page are steps of [one story](control-api.md#examples), which first creates their account, token and budgets."

// APIs returns the pages of both planes, by their paths below docs/reference. It takes their OpenAPI documents.
func APIs(repository fs.FS, controlOpenAPI, dataOpenAPI []byte) (map[string]string, error) {
	control, err := parseDocument(controlOpenAPI)
	if err != nil {
		return nil, fmt.Errorf("the control plane's document: %w", err)
	}
	data, err := parseDocument(dataOpenAPI)
	if err != nil {
		return nil, fmt.Errorf("the data plane's document: %w", err)
	}
	steps, err := example.Read(repository)
	if err != nil {
		return nil, err
	}
	story, err := attachExamples(steps, control, data)
	if err != nil {
		return nil, err
	}
	pages := map[string]string{dataFile: data.dataPage()}
	return pages, control.controlPages(pages, story)
}

func parseDocument(openapi []byte) (*document, error) {
	var d document
	if err := json.Unmarshal(openapi, &d); err != nil {
		return nil, err
	}
	for _, path := range slices.Sorted(maps.Keys(d.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(d.Paths[path])) {
			o := d.Paths[path][method]
			o.method, o.path = strings.ToUpper(method), path
			d.operations = append(d.operations, o)
		}
	}
	return &d, nil
}

// link points from the page that is being written to a heading of any page of the APIs.
func (d *document) link(text, file, heading string) string {
	switch folder := path.Dir(d.file); {
	case file == d.file:
		file = ""
	case folder == path.Dir(file):
		file = path.Base(file)
	case folder != ".":
		file = "../" + file
	}
	return "[" + text + "](" + file + anchor(heading) + ")"
}

// dataPage returns the data plane's only page, which has a section for each tag.
func (d *document) dataPage() string {
	d.file = dataFile
	d.commonFile = dataFile
	d.typeFiles = map[string]string{}
	for _, name := range d.typeNames() {
		d.typeFiles[name] = dataFile
	}
	tags := slices.Clone(d.Tags)
	for _, o := range d.operations {
		o.file = dataFile
		if !slices.ContainsFunc(tags, func(t tag) bool { return t.Name == o.tag() }) {
			tags = append(tags, tag{Name: o.tag()})
		}
	}
	p := newPage("Data plane API")
	p.block(prose(d.Info.Description))
	p.block(dataIntroduction)
	var contents []string
	for _, t := range tags {
		contents = append(contents, link(capital(t.Name), t.Name))
	}
	p.block(join(" · ", append(contents, link("Types", "Types"))...))
	d.writeCommonParameters(p)
	for _, t := range tags {
		p.block("## " + capital(t.Name))
		p.block(prose(t.Description))
		for _, o := range d.operations {
			if o.tag() == t.Name {
				d.writeOperation(p, o)
			}
		}
	}
	d.writeTypes(p)
	return p.String()
}

var parameterHead = []string{"Parameter", "In", "Type", "Description"}

// parameterRow returns false for a parameter of which the path says everything.
func (d *document) parameterRow(x parameter) (row [4]string, ok bool) {
	text := join(" ", capital(sentence(x.Description)), x.Schema.bounds())
	kind := join(", ", d.typeOf(x.Schema), when(x.Required, "required"))
	return [4]string{code(x.Name), x.In, kind, text}, x.In != "path" || text != ""
}

// writeCommonParameters describes the parameters that many routes have. The routes then only name those parameters.
func (d *document) writeCommonParameters(p *page) {
	var all [][4]string
	for _, o := range d.operations {
		for _, x := range o.Parameters {
			if row, ok := d.parameterRow(x); ok {
				all = append(all, row)
			}
		}
	}
	var rows [][]string
	d.commonParameters, rows = commonRows(all)
	if len(rows) > 0 {
		p.block("## Common parameters")
		p.table(parameterHead, rows)
	}
}

// commonRows returns the rows that occur often, as a set and in order.
func commonRows(all [][4]string) (common map[[4]string]bool, rows [][]string) {
	common, count := map[[4]string]bool{}, map[[4]string]int{}
	for _, row := range all {
		if count[row]++; count[row] == commonAfter {
			common[row], rows = true, append(rows, row[:])
		}
	}
	slices.SortFunc(rows, slices.Compare)
	return common, rows
}

func (d *document) writeOperation(p *page, o *operation) {
	p.block("### " + o.route())
	p.block(join(" ", when(o.Deprecated, "Deprecated."), sentence(o.Summary)))
	p.block(prose(o.Description))
	var rows [][]string
	var shared, facts []string
	for _, x := range o.Parameters {
		if row, ok := d.parameterRow(x); d.commonParameters[row] {
			shared = append(shared, row[0])
		} else if ok {
			rows = append(rows, row[:])
		}
	}
	fact := func(name, text string) { facts = append(facts, when(text != "", "- "+name+": "+text)) }
	fact("Permission", code(o.Permission))
	fact(d.link("Common parameters", d.commonFile, "Common parameters"), join(", ", shared...))
	if o.RequestBody != nil {
		fact("Request", d.content(o.RequestBody))
	}
	var headers [][]string
	for _, status := range slices.Sorted(maps.Keys(o.Responses)) {
		r := o.Responses[status]
		if _, problem := r.Content[typeProblem]; status >= "400" && (r.Content == nil || problem && len(r.Content) == 1) {
			continue // the introduction covers errors
		}
		explained := strings.HasSuffix(r.Description, ".") // not just the name of the status
		fact("Response "+status, join(". ", d.content(r), when(explained, prose(r.Description))))
		for _, name := range slices.Sorted(maps.Keys(r.Headers)) {
			if text := r.Headers[name].Description; text != "" {
				headers = append(headers, []string{code(name), sentence(text)})
			}
		}
	}
	p.block(join("\n", facts...))
	p.table(parameterHead, rows)
	p.table([]string{"Response header", "Description"}, headers)
	for _, step := range o.examples {
		d.writeExample(p, step)
	}
}

// content names what a body may be.
func (d *document) content(b *body) string {
	if len(b.Content) == 0 {
		return "no body"
	}
	var all []string
	for _, media := range slices.Sorted(maps.Keys(b.Content)) {
		switch s := b.Content[media].Schema; {
		case media == typeMsgpack: // the introduction covers it
		case (media == typeJSON || media == typeProblem) && d.typeOf(s) != "":
			all = append(all, d.typeOf(s)+when(s.Description != "", " ("+prose(s.Description)+")"))
		default:
			all = append(all, code(media))
		}
	}
	return join(" or ", all...)
}
