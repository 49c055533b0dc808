package api

import (
	"regexp"
	"strings"
)

// usualWords rewords the state machine's refusals for display. The state machine stores their text, so
// replaying an old log must produce the same bytes, and the text cannot change at its source.
//
// The list is closed. Write a new refusal in the usual words where the state machine makes it.
var usualWords = strings.NewReplacer(oldAndUsualPhrases...)

var oldAndUsualPhrases = []string{
	"an allocated assignment", "an allocated budget",
	"an assignment is made", "a budget is created",
	"an assignment ", "a budget ",
	"make the assignment", "create the budget",
	"the assignment", "the budget",
	"no assignment ", "no budget ",
	"new assignments", "new budgets",
	"assignments that are made by themselves", "budgets outside a policy",
	" assignments, and", " budgets, and",
	"assignment id ", "budget id ",
	"hangs under", "is under",
	"to hang it under", "to move it under",
	"below which nothing hangs", "which cannot have children",
	"entities hang where", "entities are where",
	"the entity that it is of", "the entity that it belongs to",
	"the entity that the key is of", "the entity that the key belongs to",
	"revoked, for good; make another", "permanently revoked; create another",
	"would be no good", "would not be valid",
	"would be good at once", "would be valid at once",
	"stop it for good", "stop it permanently",
	"for ever", "forever",
	" it anew", " it again",
	"it is tried again by itself", "it is retried automatically",
	"try again", "retry",
	"under way", "in progress",
	"does not go with", "cannot be combined with",
	"which is as many as an account can have", "which is the limit",
	"which is as many as there can be", "which is the limit",
	"which is as many as it can have", "which is the limit",
	"and there is no room for more until", "which is the limit; retry once",
	"which is no address", "which is not an email address",
	"which is no permission", "which is not a permission",
	"is no capability that is defined", "is not a defined capability",
	"is no entity type that is defined", "is not a defined entity type",
	"you are no member", "you are not a member",
	"remove him to end it", "remove the member to cancel it",
	"he can have more once he has accepted it", "add more once they have accepted it",
	"he is the last active owner", "this user is the last active owner",
	"nobody gives himself a role", "you cannot give yourself a role",
	"whoever chooses an identity provider can sign in as anybody", "setting an identity provider allows signing in as any member",
	"so it takes all that an owner may do", "so it needs an owner's permissions",
	"whoever asks for more does not decide on it", "you cannot decide on your own request",
	"only whoever has asked withdraws a request", "only the requester can withdraw a request",
	"wait for its answer", "wait for the decision",
	"one-time codes are on; turn them off", "2FA is enabled; disable it",
	"there are no one-time codes to confirm", "there is no 2FA setup to confirm",
	"takes only people who sign in by an identity provider, and this is its last one", "requires SSO, and this is its last identity provider",
}

// quoted matches a name in a refusal, as %q writes it.
var quoted = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// reworded returns a refusal of the state machine in the words that users know. Quoted names stay as they are.
func reworded(text string) string {
	var b strings.Builder
	if rest, ok := strings.CutPrefix(text, `assignment "`); ok {
		text = `budget "` + rest
	}
	end := 0
	for _, name := range quoted.FindAllStringIndex(text, -1) {
		b.WriteString(usualWords.Replace(text[end:name[0]]))
		b.WriteString(text[name[0]:name[1]])
		end = name[1]
	}
	b.WriteString(usualWords.Replace(text[end:]))
	return b.String()
}
