package reference

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// document is the part of an OpenAPI document that a page shows.
type document struct {
	Info       struct{ Description string }
	Tags       []tag
	Paths      map[string]map[string]*operation
	Components struct{ Schemas map[string]*schema }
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

	route string // method and path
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
	Content     map[string]struct {
		Schema  *schema
		Example json.RawMessage
	}
}

const (
	typeJSON    = "application/json"
	typeMsgpack = "application/msgpack"
	typeProblem = "application/problem+json"
)

const dataIntroduction = "Every error is a [Problem](#problem-object) with one of the [error codes](#errorcode-values). " +
	"For the OpenAPI document, run `bursar openapi --plane data` or get `/openapi.json`. " +
	"Budgets are configured on the [control plane](control-api.md)."

const controlIntroduction = `- Requests go to ~--admin-addr~, with ~Authorization: Bearer~ and an access token.
- Each route names the permission that a member needs. [Some permissions include others](../people.md#custom-roles). ~cluster~ needs a token for all accounts, ~any~ no particular permission, and ~none~ no token.
- A page is ~{"items":[…],"next":"…"}~. Pass ~next~ as ~after~ until it is ~null~. In a list that is sorted by an amount, the order of later pages may be a minute old, and usage that arrives between pages can move a row past the cursor.
- Every error is a [Problem](#problem-object) with a stable ~code~. An unknown request field is a 400.
- The response header ~Bursar-Index~ is the log index that was read or written.
- Times are in RFC 3339. One after the year 9999 in UTC, such as ~9999-12-31T23:59:59-05:00~, counts as the end of that year.
- A ~PUT~ replaces its resource, and its response has ~warnings~ of what it has cleared. Only the fields that are marked *stays if omitted* keep their values.
  To change some fields, or only to create, see [From a program](../configuration.md#from-a-program).

For the OpenAPI document, run ~bursar openapi~ or get ~/openapi.json~. Calls are checked and recorded on the [data plane](data-api.md).`

// DataAPI returns the page of the data plane's OpenAPI document.
func DataAPI(openapi []byte) (string, error) { return api("Data plane API", dataIntroduction, openapi) }

// ControlAPI returns the page of the control plane's OpenAPI document.
func ControlAPI(openapi []byte) (string, error) {
	return api("Control plane API", strings.ReplaceAll(controlIntroduction, "~", "`"), openapi)
}

func api(title, introduction string, openapi []byte) (string, error) {
	var d document
	if err := json.Unmarshal(openapi, &d); err != nil {
		return "", fmt.Errorf("%s: %w", title, err)
	}
	p := newPage(title)
	p.block(prose(d.Info.Description))
	p.block(introduction)
	tags, byTag := d.operations()
	var contents []string
	for _, t := range tags {
		contents = append(contents, link(capital(t.Name), t.Name))
	}
	p.block(join(" · ", append(contents, link("Types", "Types"))...))
	common := d.writeCommonParameters(p)
	for _, t := range tags {
		p.block("## " + capital(t.Name))
		p.block(prose(t.Description))
		for _, o := range byTag[t.Name] {
			d.writeOperation(p, o, common)
		}
	}
	d.writeTypes(p)
	return p.String(), nil
}

// operations groups the operations by their first tag. Tags that the document lists come first.
func (d *document) operations() (tags []tag, byTag map[string][]*operation) {
	byTag = map[string][]*operation{}
	for _, path := range slices.Sorted(maps.Keys(d.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(d.Paths[path])) {
			o := d.Paths[path][method]
			o.route = strings.ToUpper(method) + " " + path
			name := append(o.Tags, "other")[0]
			byTag[name] = append(byTag[name], o)
		}
	}
	tags = slices.Clone(d.Tags)
	for _, name := range slices.Sorted(maps.Keys(byTag)) {
		if !slices.ContainsFunc(tags, func(t tag) bool { return t.Name == name }) {
			tags = append(tags, tag{Name: name})
		}
	}
	return tags, byTag
}

var parameterHead = []string{"Parameter", "In", "Type", "Description"}

// parameterRow returns false for a parameter of which the path says everything.
func (d *document) parameterRow(x parameter) (row [4]string, ok bool) {
	text := join(" ", capital(sentence(x.Description)), x.Schema.bounds())
	kind := join(", ", d.typeOf(x.Schema), when(x.Required, "required"))
	return [4]string{code(x.Name), x.In, kind, text}, x.In != "path" || text != ""
}

// writeCommonParameters describes the parameters that many routes have, and returns their rows.
func (d *document) writeCommonParameters(p *page) map[[4]string]bool {
	var all [][4]string
	for _, methods := range d.Paths {
		for _, o := range methods {
			for _, x := range o.Parameters {
				if row, ok := d.parameterRow(x); ok {
					all = append(all, row)
				}
			}
		}
	}
	common, rows := commonRows(all)
	if len(rows) > 0 {
		p.block("## Common parameters")
		p.table(parameterHead, rows)
	}
	return common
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

func (d *document) writeOperation(p *page, o *operation, common map[[4]string]bool) {
	p.block("### " + o.route)
	p.block(join(" ", when(o.Deprecated, "Deprecated."), sentence(o.Summary)))
	p.block(prose(o.Description))
	var rows [][]string
	var shared, facts []string
	for _, x := range o.Parameters {
		if row, ok := d.parameterRow(x); common[row] {
			shared = append(shared, row[0])
		} else if ok {
			rows = append(rows, row[:])
		}
	}
	fact := func(name, text string) { facts = append(facts, when(text != "", "- "+name+": "+text)) }
	fact("Permission", code(o.Permission))
	fact(link("Common parameters", "Common parameters"), join(", ", shared...))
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
	writeExample(p, "Example request:", o.RequestBody)
	writeExample(p, "Example response:", o.Responses["200"])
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

func writeExample(p *page, label string, b *body) {
	if b == nil || b.Content[typeJSON].Example == nil {
		return
	}
	var text bytes.Buffer
	_ = json.Indent(&text, b.Content[typeJSON].Example, "", "  ") // it has been parsed
	p.block(label)
	p.fenced("json", text.String())
}
