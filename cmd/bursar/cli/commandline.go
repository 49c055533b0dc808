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

// CommandLine is a possibly incomplete command line, split into command, arguments and flags. Values are not parsed.
type CommandLine struct {
	node         *kong.Node        // node is the selected command.
	afterCommand int               // afterCommand is the index of the first word after the command's name.
	arguments    []int             // arguments holds the indexes of the words that are positional arguments.
	flags        map[string]string // flags maps the name of each given flag to the flag's value.
	open         *kong.Flag        // open is the flag that ends the line and still lacks its value, or nil.
}

// LineOf returns the command line of the running command.
func LineOf(k *kong.Context) *CommandLine { return scan(k.Model.Node, k.Args) }

// scan splits the words of a command line, following subcommand names down from the root command.
func scan(root *kong.Node, words []string) *CommandLine {
	line, flagsOver := &CommandLine{node: root, flags: map[string]string{}}, false
	for i, word := range words {
		switch {
		case line.open != nil:
			line.flags[line.open.Name], line.open = word, nil
		case word == "--" && !flagsOver:
			flagsOver = true
		case strings.HasPrefix(word, "-") && word != "-" && !flagsOver:
			name, value, attached := strings.Cut(word, "=")
			if f := findFlag(line.node, name); f != nil && !f.IsBool() && !attached {
				line.open = f
			} else if f != nil {
				line.flags[f.Name] = value
			}
		default:
			at := slices.IndexFunc(line.node.Children, func(n *kong.Node) bool { return n.Name == word || slices.Contains(n.Aliases, word) })
			if at >= 0 {
				line.node, line.afterCommand, line.arguments = line.node.Children[at], i+1, nil
				continue
			}
			if n := len(line.arguments); n < len(line.node.Positional) && line.node.Positional[n].Passthrough {
				flagsOver = true // The remaining words are passed on unparsed, as in bursar run.
			}
			line.arguments = append(line.arguments, i)
		}
	}
	return line
}

// Has reports whether the command line contains the named flag.
func (l *CommandLine) Has(flag string) bool {
	_, ok := l.flags[flag]
	return ok
}

// CommandWith returns the running command line with extra flags, for the user to paste. Placeholders replace secrets.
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
		// A boolean or unknown flag takes no separate value, so the word is copied as typed.
		case f == nil || f.IsBool():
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

// withoutSecret returns a flag's value, or a placeholder if the value may contain a secret.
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

// connectionFlags lists the flags that say how a command connects and prints. Users often set them in the environment.
var connectionFlags = []string{
	"admin", "endpoint", "token", "token-file", "output", "gateway-url", "key-file", "email", "config", "context", "log-level", "ca-file", "no-browser",
}

// ReportVariables prints a note for each flag of a client command that an environment variable has set, except for
// connection flags. Otherwise a leftover BURSAR_ENTITY, for example, would silently filter a list.
func ReportVariables(k *kong.Context) {
	line, top := LineOf(k), k.Selected()
	for top != nil && top.Parent != k.Model.Node {
		top = top.Parent
	}
	// Commands outside a help group, such as serve, are often configured by environment variables, so print no notes.
	if top == nil || top.Group == nil {
		return
	}
	for _, f := range k.Flags() {
		at := slices.IndexFunc(f.Envs, func(name string) bool { return os.Getenv(name) != "" })
		if at < 0 || line.Has(f.Name) || slices.Contains(connectionFlags, f.Name) {
			continue
		}
		// BURSAR_KEY may hold a key's ID, which filters lists, or a key's secret. Only an ID needs a note.
		if f.Envs[at] != EnvKey || !IsOwnSecret(os.Getenv(EnvKey)) {
			fmt.Fprintf(k.Stderr, "bursar: note: --%s is set by %s in your environment\n", f.Name, f.Envs[at])
		}
	}
}

// EnvKey names the environment variable for an API key's secret. No flag takes the secret, because other users of the
// machine can read command lines.
const EnvKey = "BURSAR_KEY"

// IsOwnSecret reports whether a flag's value is the API key secret in BURSAR_KEY, the default of every --key flag.
func IsOwnSecret(flag string) bool {
	_, secret := access.KeyDigest([]byte(flag))
	return secret && flag == os.Getenv(EnvKey)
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

// parseDuration is like time.ParseDuration, but also accepts the unit d for days of 24 hours.
func parseDuration(text string) (time.Duration, error) {
	inHours := text
	if m := leadingDays.FindStringSubmatch(text); m != nil {
		days, _ := strconv.ParseFloat(m[2], 64) // On overflow days is +Inf, which time.ParseDuration rejects.
		inHours = m[1] + strconv.FormatFloat(days*24, 'f', 9, 64) + "h" + m[3]
	}
	d, err := time.ParseDuration(inHours)
	if err != nil {
		return 0, message.New("%q is not a duration. Write it as 90s, 15m, 12h or 30d.", text)
	}
	return d, nil
}
