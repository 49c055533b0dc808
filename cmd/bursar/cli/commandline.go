package cli

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

// CommandLine is a command line as far as it can be read without parsing values. It may be incomplete.
type CommandLine struct {
	node         *kong.Node        // the command
	afterCommand int               // index of the first word after the command's name
	arguments    []int             // indexes of its positional arguments
	flags        map[string]string // that are given, by name
	open         *kong.Flag        // that still needs its value
}

// scan follows words down from root.
func scan(root *kong.Node, words []string) *CommandLine {
	l, flagsOver := &CommandLine{node: root, flags: map[string]string{}}, false
	for i, word := range words {
		switch {
		case l.open != nil:
			l.flags[l.open.Name], l.open = word, nil
		case word == "--" && !flagsOver:
			flagsOver = true
		case strings.HasPrefix(word, "-") && word != "-" && !flagsOver:
			name, value, attached := strings.Cut(word, "=")
			if f := findFlag(l.node, name); f != nil && !f.IsBool() && !attached {
				l.open = f
			} else if f != nil {
				l.flags[f.Name] = value
			}
		default:
			at := slices.IndexFunc(l.node.Children, func(n *kong.Node) bool { return n.Name == word || slices.Contains(n.Aliases, word) })
			if at >= 0 {
				l.node, l.afterCommand, l.arguments = l.node.Children[at], i+1, nil
				continue
			}
			if n := len(l.arguments); n < len(l.node.Positional) && l.node.Positional[n].Passthrough {
				flagsOver = true // they are another program's
			}
			l.arguments = append(l.arguments, i)
		}
	}
	return l
}

func LineOf(k *kong.Context) *CommandLine { return scan(k.Model.Node, k.Args) }

func (l *CommandLine) Has(flag string) bool {
	_, ok := l.flags[flag]
	return ok
}

// CommandWith returns the running command with further flags, for people to paste. Secrets become placeholders.
func CommandWith(k *kong.Context, flags ...string) string {
	line := LineOf(k)
	var command, arguments, values, options, optionValues []string
	words := slices.Concat(k.Args, flags)
	for i := 0; i < len(words); i++ {
		name, value, isAttached := strings.Cut(words[i], "=")
		f := findFlag(line.node, name)
		switch {
		case slices.Contains(line.arguments, i):
			arguments = append(arguments, "%s")
			values = append(values, words[i])
		case !strings.HasPrefix(name, "-"):
			command = append(command, name)
		case name == "--", name == "--keep":
		case f == nil || f.IsBool(): // the parser has accepted it, so it is one plain word
			options = append(options, words[i])
		default:
			if !isAttached {
				i++
				value = words[i]
			}
			options = append(options, "--"+f.Name, "%s")
			optionValues = append(optionValues, withoutSecret(f.Name, value))
		}
	}
	pattern := strings.Join(slices.Concat(command, arguments, options), " ")
	return input.Command(pattern, append(values, optionValues...)...)
}

// withoutSecret returns a flag's value, or a placeholder if it may be a secret.
func withoutSecret(flag, value string) string {
	switch flag {
	case "token":
		return "TOKEN"
	case "url", "webhook", "slack":
		return "URL"
	case "header":
		name, _, _ := strings.Cut(value, "=")
		return name + "=VALUE"
	}
	return value
}

// connectionFlags say where and how a command connects and prints. Variables are the usual way to set them.
var connectionFlags = []string{
	"admin", "endpoint", "token", "token-file", "output", "gateway-url", "key-file", "email", "config", "context", "log-level", "ca-file", "no-browser",
}

// ReportVariables names each variable that has set another flag of a command that talks to a cluster. Every
// flag has one, and BURSAR_ENTITY, left over from another task, would silently shorten a list.
func ReportVariables(k *kong.Context) {
	line, top := LineOf(k), k.Selected()
	for top != nil && top.Parent != k.Model.Node {
		top = top.Parent
	}
	if top == nil || top.Group == nil { // servers are configured by variables
		return
	}
	for _, f := range k.Flags() {
		at := slices.IndexFunc(f.Envs, func(name string) bool { return os.Getenv(name) != "" })
		if at < 0 || line.Has(f.Name) || slices.Contains(connectionFlags, f.Name) {
			continue
		}
		if f.Envs[at] != EnvKey || !IsOwnSecret(os.Getenv(EnvKey)) { // that is a credential, and no filter
			fmt.Fprintf(k.Stderr, "bursar: note: --%s is set by %s in your environment\n", f.Name, f.Envs[at])
		}
	}
}

// Durations makes every flag of type time.Duration accept days, as in 30d or 1d12h.
func Durations() kong.Option {
	return kong.TypeMapper(reflect.TypeFor[time.Duration](), kong.MapperFunc(func(ctx *kong.DecodeContext, target reflect.Value) error {
		t, err := ctx.Scan.PopValue("duration")
		if err != nil {
			return err
		}
		d, err := parseDuration(fmt.Sprint(t.Value))
		target.SetInt(int64(d))
		return err
	}))
}

var leadingDays = regexp.MustCompile(`^([-+]?)(\d+(?:\.\d+)?)d([^-+]*)$`)

// parseDuration is time.ParseDuration with days of 24 hours.
func parseDuration(text string) (time.Duration, error) {
	inHours := text
	if m := leadingDays.FindStringSubmatch(text); m != nil {
		days, _ := strconv.ParseFloat(m[2], 64) // too many digits fail below
		inHours = m[1] + strconv.FormatFloat(days*24, 'f', 9, 64) + "h" + m[3]
	}
	d, err := time.ParseDuration(inHours)
	if err != nil {
		return 0, message.New("%q is not a duration. Write it as 90s, 15m, 12h or 30d.", text)
	}
	return d, nil
}

// EnvKey has the secret of an API key. No flag takes it, because other users can read a command line.
const EnvKey = "BURSAR_KEY"

// IsOwnSecret reports whether a flag has the secret in BURSAR_KEY, from which every --key takes its default.
func IsOwnSecret(flag string) bool {
	_, secret := access.KeyDigest([]byte(flag))
	return secret && flag == os.Getenv(EnvKey)
}
