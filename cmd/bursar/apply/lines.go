package apply

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

// An NDJSON configuration file may be of any size; doc.go shows the format. The file is decoded while its earlier lines
// are being written. So memory use does not grow with the file, but only with the account's stored objects that the
// lines are compared with.

const (
	maxConfigurationLine = 1 << 20 // This is the maximum length of an NDJSON line, in bytes.
	linesAhead           = 2       // This many writes may wait, decoded, while another write is being sent.
)

// IsLines reports whether a file's name says that it is NDJSON: .ndjson or .jsonl, optionally followed by .gz.
func IsLines(name string) bool {
	return slices.Contains([]string{".ndjson", ".jsonl"}, filepath.Ext(strings.TrimSuffix(strings.ToLower(name), ".gz")))
}

// applyLines applies an NDJSON file, starting at line number from. Decoding and writing run concurrently.
func applyLines(ctx context.Context, s *cli.Conn, in io.Reader, from int, live *cli.Progress, done *applied) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	writes := make(chan *lineWrite, linesAhead)
	var reading error
	go func() {
		defer close(writes)
		r := &lineReader{s: s, from: from, send: func(w *lineWrite) error {
			select {
			case writes <- w:
				return nil
			case <-ctx.Done():
				return errWriting
			}
		}}
		reading = r.read(ctx, in)
	}()
	began, written := time.Now(), from-1
	var stored lineLists
	for w := range writes {
		stored.choose(ctx, s, w)
		if err := w.put(ctx, s, done); err != nil {
			cancel()
			for range writes {
				continue // Drain the channel until the decoding goroutine has stopped.
			}
			return cutOff(err, written)
		}
		written = max(written, w.read)
		if items := done.Entities + done.Assignments; items > 0 {
			live.Step("line %d: %d entities, %d budgets, %.0f per second", written, done.Entities, done.Assignments, float64(items)/time.Since(began).Seconds())
		}
	}
	if reading != nil {
		return cutOff(reading, written)
	}
	return nil
}

// cutOff extends an error with the --from-line value that resumes an interrupted NDJSON load.
func cutOff(err error, written int) error {
	if written == 0 {
		return err
	}
	return message.New("%w\nEverything before line %d was applied. Run the same command again, or add --from-line %d.", err, written+1, written+1)
}

// configurationLine is one line of an NDJSON file. Exactly one of the fields must be set.
type configurationLine struct {
	EntityType *client.EntityType `json:"entity_type"`
	Capability *client.Capability `json:"capability" alias:"metric"`
	Account    *accountLine       `json:"account"`
	Entity     *client.Entity     `json:"entity"`
	Assignment *client.Assignment `json:"assignment" alias:"budget"`
}

// accountLine selects the account for the NDJSON lines that follow. With a Name, the account is created or renamed.
// With only a Timezone, the account must exist, and its time zone is set.
type accountLine struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Timezone string `json:"timezone"`
}

// lineWrite is one bulk request, which holds objects of a single type from several NDJSON lines.
type lineWrite struct {
	account string
	lines   []int // lines holds the line number of each item.
	read    int   // read is a line number: no line up to it is left for a later request.

	types       []client.EntityType
	caps        []client.Capability
	accounts    []client.Account
	entities    []client.Entity
	assignments []client.Assignment
}

// put sends the bulk request, and adds its items to the counts in done.
func (w *lineWrite) put(ctx context.Context, s *cli.Conn, done *applied) (err error) {
	switch {
	case w.types != nil:
		_, err = s.PutEntityTypes(ctx, w.types)
	case w.caps != nil:
		_, err = s.PutCapabilities(ctx, w.caps)
	case w.accounts != nil:
		err = PutAccount(ctx, s, w.accounts[0])
	case w.entities != nil:
		_, err = putChangedEntities(s, ctx, w.account, w.entities)
	case w.assignments != nil:
		_, err = PutBudgets(s, ctx, w.account, w.assignments)
	}
	if err != nil {
		return w.explain(err)
	}
	done.EntityTypes += len(w.types)
	done.Capabilities += len(w.caps)
	done.Accounts += len(w.accounts)
	done.Entities += len(w.entities)
	done.Assignments += len(w.assignments)
	return nil
}

// itemField matches an item's index at the start of a field name in an API error, as in "entities[3]".
var itemField = regexp.MustCompile(`^\w+\[(\d+)\]`)

// explain prefixes a bulk request's error with the line of the item at fault, or else with the request's line range.
func (w *lineWrite) explain(err error) error {
	first, last := w.lines[0], w.lines[len(w.lines)-1]
	where := fmt.Sprintf("lines %d to %d", first, last)
	if first == last {
		where = fmt.Sprintf("line %d", first)
	}
	if p, ok := errors.AsType[*client.Problem](err); ok {
		for _, f := range p.Errors {
			if m := itemField.FindStringSubmatch(f.Field); m != nil {
				if i, _ := strconv.Atoi(m[1]); i < len(w.lines) {
					where = fmt.Sprintf("line %d", w.lines[i])
					break
				}
			}
		}
	}
	return fmt.Errorf("%s: %w", where, err)
}

// lineReader decodes an NDJSON file, and groups the lines into bulk requests.
type lineReader struct {
	s       *cli.Conn
	from    int // from is the first line to write. An earlier run has written the lines before it.
	send    func(*lineWrite) error
	account string
	line    int // line is the number of the line being decoded.

	// These bulk requests are still being filled. Sending one first sends those declared before it, so budgets
	// (assignments) go after the entities that they refer to, even after entities from later lines.
	types, caps, entities, assignments lineWrite
}

// read decodes an NDJSON file to its end, and passes each bulk request to r.send.
func (r *lineReader) read(ctx context.Context, in io.Reader) error {
	scanner := bufio.NewScanner(in)
	scanner.Buffer(make([]byte, 64<<10), maxConfigurationLine)
	declared := change.Of[configurationLine]()
	for scanner.Scan() {
		r.line++
		text := bytes.TrimSpace(scanner.Bytes())
		if len(text) == 0 {
			continue
		}
		l, err := r.decode(ctx, text, declared)
		if err == nil {
			err = r.take(l)
		}
		if err != nil {
			return r.at(err)
		}
	}
	if err := scanner.Err(); err != nil {
		r.line++
		return r.at(err)
	}
	if r.line == 0 {
		return cli.UsageError{Err: message.New("The file is empty.")}
	}
	return r.flush(&r.assignments)
}

func (r *lineReader) decode(ctx context.Context, text []byte, declared *change.Setting) (*configurationLine, error) {
	if text[0] != '{' || !json.Valid(text) { // Check for JSON first, because input.Tree also accepts YAML.
		return nil, cmp.Or[error](input.JSON(text, new(struct{})), message.New("Each line must be a JSON object."))
	}
	doc, err := input.Tree(text)
	if err != nil {
		return nil, err
	}
	l := new(configurationLine)
	return l, (&fileReader{conn: r.s, line: r.line}).readFile(ctx, doc, declared, l)
}

// errWriting stops the decoding of an NDJSON file after a write has failed.
var errWriting = errors.New("a write failed")

// at adds the current line number to an error, except after a failed write, whose error already names the lines.
func (r *lineReader) at(err error) error {
	if errors.Is(err, errWriting) {
		return err
	}
	if errors.Is(err, bufio.ErrTooLong) {
		err = message.New("This line is longer than the limit of %d bytes. Check that each JSON object is on its own line.", maxConfigurationLine)
	}
	return cli.UsageError{Err: fmt.Errorf("line %d: %w", r.line, err)}
}

func (r *lineReader) take(l *configurationLine) error {
	given := 0
	for _, is := range []bool{l.EntityType != nil, l.Capability != nil, l.Account != nil, l.Entity != nil, l.Assignment != nil} {
		if is {
			given++
		}
	}
	if given != 1 {
		return message.New("Each line must have exactly one of the fields entity_type, capability, account, entity and assignment.")
	}
	switch {
	case l.Account != nil:
		return r.takeAccount(l.Account)
	case l.EntityType != nil:
		r.types.types = append(r.types.types, *l.EntityType)
		return r.added(&r.types, len(r.types.types))
	case l.Capability != nil:
		r.caps.caps = append(r.caps.caps, *l.Capability)
		return r.added(&r.caps, len(r.caps.caps))
	case r.account == "":
		return message.New("This line must come after the line that names its account. Begin the file with {\"account\": {\"id\": …}}.")
	case l.Entity != nil:
		r.entities.entities = append(r.entities.entities, *l.Entity)
		return r.added(&r.entities, len(r.entities.entities))
	}
	r.assignments.assignments = append(r.assignments.assignments, *l.Assignment)
	return r.added(&r.assignments, len(r.assignments.assignments))
}

func (r *lineReader) takeAccount(a *accountLine) error {
	if a.ID == "" {
		return message.New("An account needs an id.")
	}
	if err := r.flush(&r.assignments); err != nil {
		return err
	}
	r.account = a.ID
	if a.Name == "" && a.Timezone == "" || r.line < r.from {
		return nil
	}
	return r.send(&lineWrite{accounts: []client.Account{{ID: a.ID, Name: a.Name, Timezone: a.Timezone}}, lines: []int{r.line}, read: r.line})
}

// added records the line number of the item just added to a bulk request, and sends the request once it is full. An
// item before --from-line is discarded.
func (r *lineReader) added(w *lineWrite, items int) error {
	if r.line < r.from {
		*w = lineWrite{}
		return nil
	}
	w.lines = append(w.lines, r.line)
	if items < MaxBulk {
		return nil
	}
	return r.flush(w)
}

// flush sends a pending bulk request. It first sends the pending requests whose objects that request may refer to.
func (r *lineReader) flush(last *lineWrite) error {
	order := []*lineWrite{&r.types, &r.caps, &r.entities, &r.assignments}
	for i, w := range order {
		if len(w.lines) > 0 {
			w.account, w.read = r.account, r.line
			for _, later := range order[i+1:] {
				if len(later.lines) > 0 {
					w.read = min(w.read, later.lines[0]-1)
				}
			}
			full := *w
			*w = lineWrite{}
			if err := r.send(&full); err != nil {
				return err
			}
		}
		if w == last {
			return nil
		}
	}
	return nil
}

// lineLists caches the current account's stored entities and budgets, with which NDJSON lines are compared.
type lineLists struct {
	account string
	byKind  map[string]*cli.StoredList
}

// choose sets s.Listed to the stored objects that a bulk request is compared with. For a request of only a few lines,
// no list is fetched, because sending the lines costs less.
func (l *lineLists) choose(ctx context.Context, s *cli.Conn, w *lineWrite) {
	if l.byKind == nil || l.account != w.account {
		*l = lineLists{w.account, map[string]*cli.StoredList{}}
		s.Lists.Forget()
	}
	key := ""
	switch {
	case w.entities != nil:
		key = "entities"
	case w.assignments != nil:
		key = "assignments"
	}
	s.Listed = l.byKind[key]
	if key != "" && s.Listed == nil && len(w.lines) > maxReadSingly {
		readList(ctx, s, kindOf(key), w.account, len(w.lines))
		l.byKind[key] = s.Listed
	}
}
