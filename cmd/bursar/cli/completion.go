package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// CompletionCmd prints a shell completion script. The script calls CompleteCmd, so the script is never out of date.
type CompletionCmd struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"Your shell: ${enum}."`
}

// Help returns the extra help text that shows how to load the completion script in each shell.
func (*CompletionCmd) Help() string {
	return `bash: source <(bursar completion bash)
zsh:  source <(bursar completion zsh)
fish: bursar completion fish | source
`
}

// Run prints the completion script for the chosen shell.
func (c *CompletionCmd) Run(k *kong.Context) error {
	_, err := fmt.Fprint(k.Stdout, completionScripts[c.Shell])
	return err
}

// completionScripts holds the completion script for each shell. A script passes the words up to the cursor to
// CompleteCmd. If CompleteCmd prints no candidates, the shell completes file names.
var completionScripts = map[string]string{
	"bash": `_bursar() {
  local IFS=$'\n'
  COMPREPLY=($("${COMP_WORDS[0]}" __complete "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null | cut -f1))
}
complete -o default -F _bursar bursar
`,
	"zsh": `#compdef bursar
_bursar() {
  local -a lines
  lines=("${(@f)$("${words[1]}" __complete "${(@)words[2,CURRENT]}" 2>/dev/null)}")
  lines=("${(@)lines//:/\\:}")
  lines=("${(@)lines//$'\t'/:}")
  if [[ -n "${lines[1]}" ]]; then
    _describe bursar lines
  else
    _files
  fi
}
compdef _bursar bursar
`,
	"fish": `function __bursar_complete
    set -l words (commandline -opc) (commandline -ct)
    $words[1] __complete $words[2..] 2>/dev/null
end
complete -c bursar -f -a '(__bursar_complete)'
complete -c bursar -s f -l file -r -F
complete -c bursar -l token-file -r -F
complete -c bursar -l config -r -F
`,
}

// CompleteCmd is the command that completion scripts call to complete the last word of a command line.
type CompleteCmd struct {
	Words []string `arg:"" optional:""`
}

// Run prints one line for each possible completion: the word, a tab, and a description.
func (c *CompleteCmd) Run(ctx context.Context, k *kong.Context) error {
	for _, candidate := range complete(ctx, k, c.Words) {
		fmt.Fprintf(k.Stdout, "%s\t%s\n", candidate.word, candidate.help)
	}
	return nil
}

type candidate struct{ word, help string }

// complete returns the possible completions of the last word of a command line.
func complete(ctx context.Context, k *kong.Context, words []string) []candidate {
	if len(words) == 0 {
		words = []string{""}
	}
	before, current := words[:len(words)-1], words[len(words)-1]
	if len(before) > 0 && before[0] == "help" {
		before = before[1:]
	}
	line := scan(k.Model.Node, before)
	node, args, open := line.node, len(line.arguments), line.open
	var all []candidate
	switch {
	case open != nil:
		all = append(values(open, ""), idsOfFlag(ctx, k, before, open)...)
	case strings.HasPrefix(current, "-"):
		if name, _, ok := strings.Cut(current, "="); ok {
			if f := findFlag(node, name); f != nil {
				all = values(f, name+"=")
			}
			break
		}
		all = flags(node)
	default:
		all = commands(node)
		if args < len(node.Positional) {
			all = append(all, enumOf(node.Positional[args], "")...)
		}
		all = append(all, idsOfArgument(ctx, k, before)...)
	}
	return slices.DeleteFunc(all, func(c candidate) bool { return !strings.HasPrefix(c.word, current) })
}

// findFlag looks up a word such as --output or -o among the flags of a command and its parents, or returns nil.
func findFlag(node *kong.Node, word string) *kong.Flag {
	for ; node != nil; node = node.Parent {
		for _, f := range node.Flags {
			if word == "--"+f.Name || f.Short != 0 && word == "-"+string(f.Short) {
				return f
			}
		}
	}
	return nil
}

func flags(node *kong.Node) []candidate {
	var all []candidate
	for ; node != nil; node = node.Parent {
		for _, f := range node.Flags {
			if !f.Hidden {
				all = append(all, candidate{"--" + f.Name, firstSentence(f.Help)})
			}
		}
	}
	return all
}

func commands(node *kong.Node) []candidate {
	var all []candidate
	for _, n := range node.Children {
		if !n.Hidden {
			all = append(all, candidate{n.Name, firstSentence(n.Help)})
		}
	}
	return all
}

func values(f *kong.Flag, prefix string) []candidate { return enumOf(f.Value, prefix) }

func enumOf(v *kong.Value, prefix string) []candidate {
	var all []candidate
	for _, e := range v.EnumSlice() {
		if e != "" {
			all = append(all, candidate{word: prefix + e})
		}
	}
	return all
}

// firstSentence shortens a help text to its first sentence, on one line.
func firstSentence(help string) string {
	s, _, _ := strings.Cut(help, ". ")
	return strings.TrimSuffix(strings.Join(strings.Fields(s), " "), ".")
}
