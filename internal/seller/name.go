package seller

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelname"
)

// name is a model's name in parts. us.anthropic.claude-opus-5-5-v1:0 has the namespace "us.anthropic.", the words
// claude and opus, and the version 5.5. The first word is its family, and all words together are its line.
type name struct {
	namespace string
	words     []string // at least one
	version   []int
	form      form
	sized     bool // it has a number of parameters, as the names of open weights do
	tagged    bool // it ends with a tag, as in Ollama's deepseek-r1:70b
}

// form is the way in which a seller writes the names of models.
type form uint8

const (
	bare     form = 1 << iota // gpt-4o
	byMaker                   // openai/gpt-4o
	resource                  // accounts/fireworks/models/kimi-k3
	dotted                    // us.anthropic.claude-opus-5, or an ARN
)

// maxNameBytes is the API's limit of a model's name.
const maxNameBytes = 256

var (
	sizeToken    = regexp.MustCompile(`^(\d+x|[ae])?\d+([.p]\d+)?[bmt]$`)    // 70b, 8x7b, a22b
	versionToken = regexp.MustCompile(`^([a-z]*)(\d+(?:[.p]\d+)*)([a-z]*)$`) // 5.5, v3p1, qwen3, 4o
	dottedPrefix = regexp.MustCompile(`^(us-gov\.|ai21\.|[a-z]+\.)+`)
)

// stages say how mature a model is, and nothing about its price.
var stages = []string{"preview", "exp", "experimental", "beta", "latest"}

func parse(text string) name {
	text = modelname.Fold(text[:min(len(text), maxNameBytes)])
	if strings.HasPrefix(text, "arn:") {
		return name{words: []string{"arn"}, form: dotted}
	}
	var n name
	text = n.cutNamespace(text)
	for plainer := modelname.Plainer(text); plainer != ""; plainer = modelname.Plainer(text) {
		text = plainer
	}
	if respelled := modelname.Respell(nil, text); len(respelled) > 0 {
		text = string(respelled)
	}
	staged := false
	for token := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune("-_:@ ", r) }) {
		parts := versionToken.FindStringSubmatch(token)
		switch {
		case slices.Contains(stages, token):
			staged = true
		case sizeToken.MatchString(token):
			n.sized = true
			n.words = append(n.words, token)
		case parts == nil:
			n.words = append(n.words, token)
		case !staged: // the numbers after "preview" are a date
			n.addVersion(parts[1]+parts[3], parts[2])
		}
	}
	if len(n.words) == 0 {
		n.words = []string{""}
	}
	return n
}

// cutNamespace fills in namespace, form and tagged, and returns the rest of the text.
func (n *name) cutNamespace(text string) string {
	if base, ok := fineTunedBase(text); ok {
		n.namespace, n.form = fineTuned, bare
		return base[len(fineTuned):]
	}
	switch strings.Count(text, "/") {
	case 0:
		n.form = bare
	case 1:
		n.form = byMaker
	default:
		n.form = resource
	}
	n.namespace = text[:strings.LastIndexByte(text, '/')+1]
	if prefix := dottedPrefix.FindString(text); n.form == bare && prefix != "" {
		n.namespace, n.form = prefix, dotted
	}
	n.tagged = n.form != dotted && strings.Contains(text, ":")
	return text[len(n.namespace):]
}

func (n *name) addVersion(letters, numbers string) {
	if letters != "" && letters != "v" {
		n.words = append(n.words, letters)
	}
	for digits := range strings.FieldsFuncSeq(numbers, func(r rune) bool { return r == '.' || r == 'p' }) {
		if isDate := len(digits) > 3; !isDate {
			number, _ := strconv.Atoi(digits) // at most three digits
			n.version = append(n.version, number)
		}
	}
}

const fineTuned = "ft:"

// fineTunedBase returns ft:BASE of OpenAI's ft:BASE:ORGANIZATION:SUFFIX:ID.
func fineTunedBase(text string) (base string, ok bool) {
	rest, ok := strings.CutPrefix(text, fineTuned)
	if !ok {
		return text, false
	}
	model, _, _ := strings.Cut(rest, ":")
	return text[:len(fineTuned)+len(model)], true
}

func (n *name) family() string { return n.words[0] }

func (n *name) firstOfNamespace() string { return n.namespace[:strings.IndexAny(n.namespace, "./")+1] }

func (n *name) sameLine(other *name) bool { return slices.Equal(n.words, other.words) }

// generation returns the first number of the version, or 0.
func (n *name) generation() int {
	if len(n.version) == 0 {
		return 0
	}
	return n.version[0]
}

// lacksPoint reports whether a version is written as in gpt-35 or gpt-41, which deployments are often called.
func (n *name) lacksPoint() bool { return n.generation() >= 30 }

// looksOpen reports whether a name is written like those of the models that people host themselves.
func (n *name) looksOpen() bool { return n.sized || n.tagged }

// mayBeDeployment reports whether Azure can have a deployment of this name, which is one segment of a path.
func (n *name) mayBeDeployment() bool { return n.namespace == "" && n.form == bare && !n.tagged }

// mayBeHosted reports whether a host of open models may have a name that is of none of its families. A plain word such as
// house-model is rather somebody's alias.
func (n *name) mayBeHosted() bool {
	isPlainWord := n.form == bare && !n.sized && len(n.version) == 0
	return !isPlainWord && n.namespace != fineTuned
}
