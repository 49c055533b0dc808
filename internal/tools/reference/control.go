package reference

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// ControlFolder holds the control plane's pages by subject, below docs/reference.
const ControlFolder = "control-api"

// The index keeps an anchor for every route, type and tag, because released manuals link to those anchors.
const controlIndex = ControlFolder + ".md"

// problemType is the type of every error. The index describes it.
const problemType = "Problem"

// In these texts, ~ stands for a backquote.
const (
	controlRules = `## Common rules

- Send requests to a node's ~--admin-addr~, with the header ~Authorization: Bearer~ and an access token.
- Each route names the permission that a member needs. [Some permissions include others](../people.md#custom-roles). The permission ~cluster~ needs a token for all accounts, ~any~ needs no particular permission, and ~none~ needs no token.
- A list comes in pages, such as ~{"items":[…],"next":"…"}~. To get the next page, pass the value of ~next~ as the parameter ~after~. On the last page, ~next~ is ~null~.
- In a list that is sorted by an amount, the order of later pages may be a minute old. Usage that arrives between two pages can move a row past the cursor.
- The response header ~Bursar-Index~ is the index of the Raft log that was read or written.
- Times are in RFC 3339. A time after the year 9999 in UTC, such as ~9999-12-31T23:59:59-05:00~, counts as the end of that year.
- A ~PUT~ replaces its resource, and the ~warnings~ in its response name the fields that it has cleared. Only the fields that are marked *stays if omitted* keep their values. To change only some fields, or to create without replacing, see [From a program](../configuration.md#from-a-program).`

	controlRetries = `## Retrying a write

If a response is lost, you cannot tell whether the write took effect, and a second request could create a second key or refund. To make a retry safe, send the header ~Idempotency-Key~ with a random value. Repeat the request with the same value, token, URL and body, and the write takes effect only once.

| When you repeat the request | The result |
| --- | --- |
| The node that served the write gets the repeat within 15 minutes | The node returns its first response, including any secret. |
| Another node gets the repeat, or the node no longer has the response | The status is 409, and nothing changes. Read the resource to see the result. If the write created a key, rotate that key to get a secret. |
| The first request was refused | The repeat is judged as a new request. |
| The value is the same, but the token, URL or body differs | The request is a new write. |

The cluster remembers its latest 4,096 writes, so retry promptly. Reads ignore the header, and so do the routes that need no token. [Creating a key](control-api/keys.md#post-v1accountsaccountkeys) shows the header in use.`

	controlErrors = `## Errors

Every error is a [Problem](#problem-object) with a stable ~code~. A request with an unknown field gets the status 400. [Error codes](errors.md) has the cause of each error, and its remedy.`

	controlTypes = `## Types

Each type is described on the page of its subject. A field that is marked *stays if omitted* keeps its value when a ~PUT~ leaves the field out.`
)

func backquoted(text string) string { return strings.ReplaceAll(text, "~", "`") }

// controlPages adds the index and the page of each subject to pages, by their paths below docs/reference.
func (d *document) controlPages(pages map[string]string, story []shownStep) error {
	routes := map[string][]*operation{} // by the file of their page
	for _, o := range d.operations {
		s, ok := subjectOf(o)
		if !ok {
			return fmt.Errorf("%s has the tag %q: give the tag a subject in control_subjects.go", o.route(), o.tag())
		}
		o.file = s.file()
		routes[o.file] = append(routes[o.file], o)
	}
	d.placeTypes(routes)
	d.commonFile = controlIndex
	pages[controlIndex] = d.indexPage(routes, story)
	for _, s := range subjects {
		pages[s.file()] = d.subjectPage(s, routes[s.file()])
	}
	return nil
}

// placeTypes chooses each type's page: the subject whose routes reach the type in the fewest steps.
// Among such subjects, the subject with the most uses wins. The index has the types of errors, and unused types.
func (d *document) placeTypes(routes map[string][]*operation) {
	type use struct {
		file   string
		schema *schema
	}
	uses := []use{{controlIndex, &schema{Ref: problemType}}}
	for _, s := range subjects {
		for _, o := range routes[s.file()] {
			for _, root := range o.schemas() {
				uses = append(uses, use{s.file(), root})
			}
		}
	}
	d.typeFiles = map[string]string{}
	for len(uses) > 0 {
		counts := map[string]map[string]int{} // by type and file
		chosen := map[string]string{}
		for _, u := range uses {
			for _, name := range d.namedTypes(u.schema) {
				if d.typeFiles[name] != "" {
					continue
				}
				if counts[name] == nil {
					counts[name] = map[string]int{}
				}
				counts[name][u.file]++
				if counts[name][u.file] > counts[name][chosen[name]] {
					chosen[name] = u.file
				}
			}
		}
		uses = nil
		for _, name := range slices.Sorted(maps.Keys(chosen)) {
			d.typeFiles[name] = chosen[name]
			uses = append(uses, use{chosen[name], d.Components.Schemas[name]})
		}
	}
	for _, name := range d.typeNames() {
		if d.typeFiles[name] == "" {
			d.typeFiles[name] = controlIndex
		}
	}
}

func (d *document) indexPage(routes map[string][]*operation, story []shownStep) string {
	d.file = controlIndex
	p := newPage("Control plane API")
	p.block(prose(d.Info.Description))
	p.block(backquoted("Calls are checked and recorded on the [data plane](data-api.md). For the OpenAPI document, run ~bursar openapi~ or get ~/openapi.json~."))
	var contents []string
	for _, heading := range []string{"Subjects", "Common rules", "Common parameters", "Retrying a write", "Errors", examplesHeading, "Routes", "Types"} {
		contents = append(contents, link(heading, heading))
	}
	p.block(join(" · ", contents...))

	p.block("## Subjects")
	var rows [][]string
	for _, s := range subjects {
		rows = append(rows, []string{"[" + s.title + "](" + s.file() + ")", capital(s.covers) + "."})
	}
	p.table([]string{"Page", "Covers"}, rows)

	p.block(backquoted(controlRules))
	d.writeCommonParameters(p)
	p.block(backquoted(controlRetries))
	p.block(backquoted(controlErrors))
	for _, step := range story {
		if step.isError() && !step.IsDataPlane {
			d.writeExample(p, step)
		}
	}
	d.writeType(p, problemType)
	d.writeStory(p, story)
	d.writeRouteIndex(p, routes)
	d.writeTypeIndex(p)
	return p.String()
}

func (d *document) writeRouteIndex(p *page, routes map[string][]*operation) {
	p.block("## Routes")
	for _, s := range subjects {
		for _, tag := range s.tags {
			if anchor(tag) != anchor(s.title) {
				p.block(target(tag))
			}
		}
		p.block("### " + s.title)
		var lines []string
		for _, o := range routes[s.file()] {
			lines = append(lines, "- "+target(o.route())+d.link(code(o.route()), o.file, o.route()))
		}
		p.block(join("\n", lines...))
	}
}

func (d *document) writeTypeIndex(p *page) {
	p.block(backquoted(controlTypes))
	byInitial := map[string][]string{}
	for _, name := range d.typeNames() {
		heading, file := d.Components.Schemas[name].heading(name), d.typeFiles[name]
		entry := when(file != controlIndex, target(heading)) + d.link(name, file, heading)
		byInitial[name[:1]] = append(byInitial[name[:1]], entry)
	}
	for _, initial := range slices.Sorted(maps.Keys(byInitial)) {
		p.block(join(" ·\n", byInitial[initial]...))
	}
	for _, name := range d.typeNames() {
		if d.typeFiles[name] == controlIndex && name != problemType {
			d.writeType(p, name)
		}
	}
}

func (d *document) subjectPage(s subject, routes []*operation) string {
	d.file = s.file()
	p := newPage("Control plane API: " + s.title)
	p.block(fmt.Sprintf("These routes cover %s. The [manual](../../%s.md) explains the subject, and the %s apply to every route.",
		s.covers, s.guide, d.link("common rules", controlIndex, "Common rules")))
	var rows [][]string
	for _, o := range routes {
		rows = append(rows, []string{link(code(o.route()), o.route()), when(len(o.examples) > 0, "yes")})
	}
	p.table([]string{"Route", "Has an example"}, rows)
	p.block("## Routes")
	for _, o := range routes {
		d.writeOperation(p, o)
	}
	d.writeTypes(p)
	return p.String()
}
