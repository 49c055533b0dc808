package files

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/cmd/bursar/ctl"
	"github.com/bursar-dev/bursar/internal/test/sentences"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// interactive are the commands that wait for a person, run a program, or write the user's files.
var interactive = regexp.MustCompile(`^(login|logout|run|context|setup|account export|cluster (remove|transfer|drain))\b`)

// place matches what says where an error is, such as a flag, a file or a field's path.
var place = regexp.MustCompile(`^(\S+( \S+){0,2}: )+`)

// namesFile reports whether an argument is a path. Each gets one in a missing folder, so that no command writes a file.
func namesFile(arg *kong.Positional) bool { return arg.Name == "file" || arg.Name == "files" }

// usualArgument returns an argument that names something which exists, unless it is a file.
func usualArgument(command string, arg *kong.Positional) string {
	usual := map[string]string{"account": "acme", "entity": "web", "key": "KEY1", "member": "MEMBER", "policy": "a", "capability": "usd", "type": "project"}
	first, _, _ := strings.Cut(command, " ")
	if namesFile(arg) {
		return "DIR/missing/file"
	}
	if arg.Name == "assignment" && (first == "credit" || first == "raise") { // these take the budget's owner
		return usual["entity"]
	}
	if value, ok := usual[arg.Name]; ok {
		return value
	}
	if value, ok := usual[first]; ok && arg.Name == "id" && !strings.HasSuffix(command, " delete") {
		return value
	}
	return "1"
}

// wrongLines returns a command with each argument wrong in turn, and with each flag that takes a text.
func wrongLines(command *kong.Node) (ofArguments, ofFlags []string) {
	var words []string
	for node := command; node.Parent != nil; node = node.Parent {
		words = slices.Insert(words, 0, node.Name)
	}
	name := strings.Join(words, " ")
	if interactive.MatchString(name) {
		return nil, nil
	}
	var usual []string
	for _, arg := range command.Positional {
		usual = append(usual, usualArgument(name, arg))
	}
	for i, arg := range command.Positional {
		wrongs := []string{"nowhere", "no,such!"}
		if namesFile(arg) {
			wrongs = usual[i : i+1]
		}
		for _, wrong := range wrongs {
			ofArguments = append(ofArguments, name+" "+strings.Join(slices.Replace(slices.Clone(usual), i, i+1, wrong), " "))
		}
	}
	for _, flag := range command.Flags {
		isOfConnection := slices.Contains([]string{"admin", "endpoint", "token", "token-file", "gateway"}, flag.Name)
		takesFile := flag.Tag.Type == "path" || flag.PlaceHolder == "FILE" || flag.PlaceHolder == "DIR"
		if !flag.IsBool() && !isOfConnection && !takesFile {
			ofFlags = append(ofFlags, name+" "+strings.Join(usual, " ")+" --"+flag.Name+"=no,such!")
		}
	}
	return ofArguments, ofFlags
}

// withoutGivenIDs takes the generated ids of a command line out of its message, which may repeat them.
func withoutGivenIDs(message, line string) string {
	for word := range strings.FieldsSeq(line) {
		if sentences.HasGeneratedID(word) {
			message = strings.ReplaceAll(message, word, "")
		}
	}
	return message
}

func TestEveryCommandRefusesWrongInputInWholeSentences(t *testing.T) {
	t.Parallel()
	s := startSetter(t)
	flagStep, leastRefused := 5, 100
	if suite.Full() {
		flagStep, leastRefused = 1, 300
	}
	flags, refused := 0, 0
	for _, command := range allCommands().Leaves(true) {
		isOfDataPlane := slices.ContainsFunc(command.Flags, func(f *kong.Flag) bool { return f.Name == "endpoint" })
		lines, ofFlags := wrongLines(command)
		for _, line := range ofFlags {
			if flags%flagStep == 0 {
				lines = append(lines, line)
			}
			flags++
		}
		for _, line := range lines {
			if isOfDataPlane {
				line += " --endpoint http://" + s.Nodes[0].HTTP
			}
			err := s.run(line)
			isOfParser := errors.As(err, new(*kong.ParseError)) // the command's help follows it
			isOnlyStatus := errors.Is(err, ctl.ErrDenied)
			if err == nil || isOfParser || isOnlyStatus {
				continue
			}
			refused++
			first, _, _ := strings.Cut(err.Error(), "\n")
			fault := sentences.Fault(first)
			if fault != "" {
				fault = sentences.Fault(place.ReplaceAllString(first, ""))
			}
			if sentences.HasGeneratedID(withoutGivenIDs(first, s.words.Replace(line))) {
				fault = "it has a generated id"
			}
			if fault != "" {
				t.Errorf("bursar %s: %s: %s", line, fault, first)
			} else {
				t.Logf("bursar %s: %s", line, first)
			}
		}
	}
	if refused < leastRefused {
		t.Errorf("only %d lines were refused", refused)
	}
}
