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

// A configuration of any size is a file of lines, each a JSON object with one key, which says what it is:
//
//	{"entity_type": {"id": "team"}}
//	{"account": {"id": "acme", "name": "Acme"}}
//	{"entity": {"id": "team-a", "type": "team"}}
//	{"assignment": {"entity": "team-a", "capability": "usd", "limit": 250.00, "cadence": "month"}}
//
// Entities and assignments are of the account named last. It is read as it is written: memory does not
// grow with the file, only with the account's lists that it is compared with.

const (
	maxConfigurationLine = 1 << 20 // bytes
	linesAhead           = 2       // writes that are decoded while another one is under way
)

// IsLines reports whether a file with this name is a file of lines.
func IsLines(name string) bool {
	return slices.Contains([]string{".ndjson", ".jsonl"}, filepath.Ext(strings.TrimSuffix(strings.ToLower(name), ".gz")))
}

// configurationLine is a line.
type configurationLine struct {
	EntityType *client.EntityType `json:"entity_type"`
	Capability *client.Capability `json:"capability" alias:"metric"`
	Account    *accountLine       `json:"account"`
	Entity     *client.Entity     `json:"entity"`
	Assignment *client.Assignment `json:"assignment" alias:"budget"`
}

// accountLine names the account of the lines that follow. If it has a name, the account is created,
// or renamed. A time zone alone is set for an account that exists.
type accountLine struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Timezone string `json:"timezone"`
}

// lineWrite is one write: items of one kind from several lines.
type lineWrite struct {
	account string
	lines   []int // of the items
	read    int   // everything up to this line is in this write or an earlier one

	types       []client.EntityType
	caps        []client.Capability
	accounts    []client.Account
	entities    []client.Entity
	assignments []client.Assignment
}

// lineReader reads lines and gathers them into writes.
type lineReader struct {
	s       *cli.Conn
	from    int // an earlier run has written the lines before it
	send    func(*lineWrite) error
	account string
	line    int // the present line

	// Writes that are being gathered. Assignments may wait for entities that follow them in the
	// file, but entities do not wait for assignments.
	types, caps, entities, assignments lineWrite
}

// read reads a file to its end.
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
	if text[0] != '{' || !json.Valid(text) { // Tree would take YAML
		return nil, cmp.Or[error](input.JSON(text, new(struct{})), message.New("Each line must be a JSON object."))
	}
	doc, err := input.Tree(text)
	if err != nil {
		return nil, err
	}
	l := new(configurationLine)
	return l, (&fileReader{Conn: r.s, line: r.line}).readFile(ctx, doc, declared, l)
}

// at adds the present line to an error, unless the error comes from a write, which names its lines
// itself.
func (r *lineReader) at(err error) error {
	if errors.Is(err, errWriting) {
		return err
	}
	if errors.Is(err, bufio.ErrTooLong) {
		err = message.New("This line is longer than the limit of %d bytes. Check that each JSON object is on its own line.", maxConfigurationLine)
	}
	return cli.UsageError{Err: fmt.Errorf("line %d: %w", r.line, err)}
}

// errWriting ends the reading after a write has failed.
var errWriting = errors.New("a write failed")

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

// added notes the line of an item that was added to a write.
func (r *lineReader) added(w *lineWrite, n int) error {
	if r.line < r.from {
		*w = lineWrite{}
		return nil
	}
	w.lines = append(w.lines, r.line)
	if n < MaxBulk {
		return nil
	}
	return r.flush(w)
}

// flush sends a write, after those that it may refer to.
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

// lineLists has the lists of the present account that a file of lines is compared with, by kind.
type lineLists struct {
	account string
	byKind  map[string]*cli.StoredList
}

// choose gives the connection the list for a write. A few lines cost less than a list.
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

// put sends a write and counts it.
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

// itemField matches the name of an item in an error.
var itemField = regexp.MustCompile(`^\w+\[(\d+)\]`)

// explain adds to an error the lines of the write, and the lines that the error names.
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

// applyLines applies a file of lines, beginning with a line.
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
				continue // until the reader has seen it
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

// cutOff adds to an error how to continue.
func cutOff(err error, written int) error {
	if written == 0 {
		return err
	}
	return message.New("%w\nEverything before line %d was applied. Run the same command again, or add --from-line %d.", err, written+1, written+1)
}
