package files

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// setter runs commands in this process, since there are over a thousand of them.
type setter struct {
	*e2e.Cluster
	parsers  map[string]*kong.Kong // by top-level command
	output   bytes.Buffer
	warnings bytes.Buffer
	words    *strings.Replacer // for what is known only at run time
}

func startSetter(t *testing.T) *setter {
	dir := t.TempDir()
	for name, text := range setFiles {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := &setter{Cluster: e2e.StartCluster(t, 1, func(n *e2e.Node) {
		n.NeedsPrices = true
		n.ExtraArgs = append(n.ExtraArgs, "--outbound-allow", "127.0.0.1/32", "--master-key-file", filepath.Join(dir, "master"))
	})}
	s.parsers = map[string]*kong.Kong{}
	words := []string{"DIR", dir, "HOST", "http://127.0.0.1:1", "ISSUER1", e2e.Issuer(t), "ISSUER2", e2e.Issuer(t)}
	s.words = strings.NewReplacer(words...)
	s.must(t, setPreparations...)
	s.MustBursar(0, "ingest", "acme", "web", "--usage", "tokens=1", "--endpoint", "http://"+s.Nodes[0].HTTP)
	for _, made := range [][2]string{
		{"KEY1", "key create acme web one"}, {"KEY2", "key create acme web two"}, {"KEY3", "key create acme web three"},
		{"MEMBER", "member invite acme ben@acme.test --role member=web"},
	} {
		s.must(t, made[1]+" -o json")
		words = append(words, made[0], change.Text(change.Decode(s.output.Bytes())["id"]))
	}
	s.words = strings.NewReplacer(words...)
	return s
}

func (s *setter) run(line string) error {
	s.output.Reset()
	s.warnings.Reset()
	args := strings.Fields(s.words.Replace(line))
	if !slices.Contains(args, "--admin") {
		args = append(args, "--admin", s.Nodes[0].Admin)
	}
	parser := s.parsers[args[0]]
	if parser == nil {
		parser = parserOf(s.T, args[0], kong.Writers(&s.output, &s.warnings))
		s.parsers[args[0]] = parser
	}
	for _, command := range parser.Model.Leaves(false) {
		for _, f := range command.Flags {
			f.Set = false // the parser remembers it from the last command
		}
	}
	k, err := parser.Parse(append(args, "--token", s.Token))
	if err != nil {
		return err
	}
	return k.Run()
}

func (s *setter) must(t *testing.T, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if err := s.run(line); err != nil {
			t.Fatalf("%v, from bursar %s", err, line)
		}
	}
}

// read returns the resource at a path. After a #, the path has the id of an item of a list, or nothing for its only one.
func (s *setter) read(t *testing.T, path string) change.Object {
	t.Helper()
	path, id, isItem := strings.Cut(s.words.Replace(path), "#")
	var body jsonObject
	if err := s.Get(0, strings.Replace(path, "~", "/v1/accounts/acme", 1), &body); err != nil {
		t.Fatal(err)
	}
	if !isItem {
		return body.Object
	}
	items := change.Objects(body.Object["items"])
	i := slices.IndexFunc(items, func(o change.Object) bool { return o["id"] == id || id == "" })
	if i < 0 {
		t.Fatalf("%s lacks %q", path, id)
	}
	return items[i]
}

type jsonObject struct{ change.Object }

func (o *jsonObject) UnmarshalJSON(data []byte) error {
	o.Object = change.Decode(data)
	return nil
}

// offered returns the commands that an error prints, without the program's name and the token.
func offered(err error) (lines []string) {
	for _, match := range regexp.MustCompile(`(?m)^  bursar (.*)$`).FindAllStringSubmatch(err.Error(), -1) {
		lines = append(lines, strings.NewReplacer("'", "", " --token TOKEN", "").Replace(match[1]))
	}
	return lines
}

// setCase is a command with flags that fill its resource.
type setCase struct {
	command, path string
	setting       *change.Setting

	// flags has a line for each flag: its field, what the flag is, the flag as it fills the field, and as it changes it.
	// A dash stands for a flag that the line lacks. A flag is one of these:
	//
	//	value   it replaces a value, which can be cleared
	//	fixed   the same, but the resource needs the value
	//	adds    it adds an item
	//	grants  it must repeat the stored items
	//	only    the same, and an empty list would mean all
	//	needed  the same, and the resource needs an item
	flags string

	// unfilled are the fields that this command has no flag for, or that another case of it fills.
	unfilled string
}

type setFlag struct{ field, kind, fill, change string }

func (c setCase) rows() (rows []setFlag) {
	for line := range strings.Lines(strings.TrimSpace(c.flags)) {
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		flags := func(word string) string { return strings.ReplaceAll(strings.TrimSuffix(word, "-"), "&", " ") }
		rows = append(rows, setFlag{words[0], words[1], flags(words[2]), flags(words[3])})
	}
	return rows
}

// whole returns the command that states all of the resource but one flag.
func (c setCase) whole(without string) string {
	line := c.command + " --replace"
	for _, f := range c.rows() {
		if f.fill != without {
			line += " " + f.fill
		}
	}
	return line
}

var itemNames = regexp.MustCompile(`\[[^]]*\]`)

// changed returns the paths of the fields that differ, without the names of items.
func (c setCase) changed(before, after change.Object) (paths []string) {
	for _, d := range (change.Scope{Account: "acme"}).Diff(c.setting, before, after) {
		if !d.OnlyDefault() {
			paths = append(paths, itemNames.ReplaceAllString(d.Path, ""))
		}
	}
	return paths
}

func (s *setter) stored(t *testing.T, c setCase) change.Object {
	t.Helper()
	o := s.read(t, c.path)
	for name := range o {
		if c.setting.Field(name) == nil {
			delete(o, name)
		}
	}
	return c.setting.Writable(o)
}

// changesOnly runs a command on the filled resource, and checks that it changes a flag's fields and no other.
func (s *setter) changesOnly(t *testing.T, c setCase, f setFlag, line string) change.Object {
	t.Helper()
	s.must(t, c.whole("none"))
	before := s.stored(t, c)
	s.must(t, line)
	after := s.stored(t, c)
	isOther := func(path string) bool {
		return !slices.ContainsFunc(strings.Split(f.field, ","), func(field string) bool { return strings.HasPrefix(path+".", field+".") })
	}
	if paths := c.changed(before, after); len(paths) == 0 || slices.ContainsFunc(paths, isOther) {
		t.Errorf("bursar %s changes %q, want %s", line, paths, f.field)
	}
	return after
}

func sizeOf(value any) int {
	list, _ := value.([]any)
	entries, _ := value.(change.Object)
	return len(list) + len(entries)
}

func (s *setter) checkFlag(t *testing.T, c setCase, f setFlag) {
	name, _, _ := strings.Cut(strings.TrimPrefix(f.fill, "--"), "=")
	_, item, _ := strings.Cut(f.change, "=")
	hasItems := func(o change.Object, want int, how string) {
		t.Helper()
		if got := sizeOf(change.At(o, f.field)); got != want {
			t.Errorf("%s: %s has %d items, want %d", how, f.field, got, want)
		}
	}
	line := c.command + " " + f.change
	switch f.kind {
	case "value", "fixed":
		if f.change != "" {
			s.changesOnly(t, c, f, line)
		}
	case "adds":
		hasItems(s.changesOnly(t, c, f, line), 2, line)
		if entries, _ := change.At(s.stored(t, c), f.field).(change.Object); entries != nil || f.field == "header_names" {
			item, _, _ = strings.Cut(item, "=")
		}
		s.must(t, c.command+" --remove "+name+"="+item)
		hasItems(s.stored(t, c), 1, "after the removal of "+item)
		if s.run(c.command+" --remove "+name+"="+item) == nil {
			t.Errorf("%s was removed twice", item)
		}
	default:
		s.must(t, c.whole("none"))
		err := s.run(line)
		if err == nil || len(offered(err)) != 2 {
			t.Fatalf("bursar %s: %v, want a refusal with two commands", line, err)
		}
		hasItems(s.changesOnly(t, c, f, offered(err)[0]), 2, "adding")
		hasItems(s.changesOnly(t, c, f, offered(err)[1]), 1, "narrowing")
		if isRefused := s.run(c.command+" --remove "+name+"="+item) != nil; isRefused != (f.kind != "grants") {
			t.Errorf("the removal of the last item is refused: %v", isRefused)
		}
	}
	if f.fill == "" || f.kind == "fixed" || f.kind == "needed" {
		return
	}
	removed := s.changesOnly(t, c, f, c.command+" --remove "+name)
	if slices.Contains([]string{"header_names", "feature_rates", "accounts", "needs_policy"}, f.field) { // a replacing write keeps these
		return
	}
	if paths := c.changed(removed, s.changesOnly(t, c, f, c.whole(f.fill))); len(paths) > 0 {
		t.Errorf("--remove %s and --replace without it differ in %q", name, paths)
	}
}

func TestASetCommandChangesOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	s := startSetter(t)
	for _, c := range setCases {
		t.Run(c.command, func(t *testing.T) {
			s.must(t, c.whole("none"))
			filled := s.stored(t, c)
			for _, f := range c.setting.Fields {
				isExcused := f.ReadOnly || f.Secret || slices.Contains(strings.Fields(c.unfilled), f.Name)
				if !isExcused && !f.Says(filled[f.Name]) {
					t.Errorf("no flag fills %s", f.Name)
				}
			}
			triedKinds := map[string]bool{}
			for _, f := range c.rows() {
				if !triedKinds[f.kind] || suite.Full() { // the small case has each kind of flag once for each command
					t.Run(f.field, func(t *testing.T) { s.checkFlag(t, c, f) })
				}
				triedKinds[f.kind] = true
			}
		})
	}
	t.Run("steps", func(t *testing.T) { s.checkSteps(t) })
}

func TestEachFlagOfASetCommandIsTried(t *testing.T) {
	tried := setSteps
	for _, c := range setCases {
		tried += "\n" + c.command + " " + strings.Join(strings.Fields(strings.ReplaceAll(c.flags, "&", " ")), " ")
	}
	ofNoField := []string{"keep", "replace", "remove", "admin", "token", "token-file", "output", "account"}
	for _, command := range allCommands().Leaves(false) {
		if !slices.ContainsFunc(command.Flags, func(f *kong.Flag) bool { return f.Name == "keep" }) {
			continue
		}
		name := command.Parent.Name + " " + command.Name
		for _, f := range command.Flags {
			isTried := regexp.MustCompile(`(?m)^\W*` + name + ` .*--` + f.Name + `\b`).MatchString(tried)
			isSharedOption := f.Tag.Has("option") && name != "budget set" && name != "policy set"
			if !isTried && !isSharedOption && !slices.Contains(ofNoField, f.Name) {
				t.Errorf("add %s --%s to setCases or setSteps", name, f.Name)
			}
		}
	}
}

// checkSteps runs setSteps.
func (s *setter) checkSteps(t *testing.T) {
	yesterday := time.Now().AddDate(0, 0, -1).Format(time.DateOnly)
	steps := strings.ReplaceAll(setSteps, "YESTERDAY", yesterday)
	for line := range strings.Lines(strings.TrimSpace(steps)) {
		line, want, _ := strings.Cut(strings.TrimSpace(line), " => ")
		command, mustFail := strings.CutPrefix(line, "! ")
		if command == "" {
			continue
		}
		if !strings.HasPrefix(command, "statement ") { // which have no such flag
			command += " -o json"
		}
		err := s.run(command)
		said := strings.Join(strings.Fields(s.output.String()), "")
		if err != nil {
			said = strings.Join(strings.Fields(err.Error()), "")
		}
		if mustFail != (err != nil) {
			t.Errorf("bursar %s: %v", line, err)
			continue
		}
		for part := range strings.SplitSeq(want, " & ") {
			text, isAbsent := strings.CutPrefix(part, "no ")
			said := said
			if !isAbsent {
				said += strings.Join(strings.Fields(s.warnings.String()), "")
			}
			if strings.Contains(said, strings.ReplaceAll(text, " ", "")) == isAbsent {
				t.Errorf("bursar %s: want %s in %s", line, part, said)
			}
		}
	}
}
