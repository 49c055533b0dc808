package gateway

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/secretscan"
	"github.com/bursar-dev/bursar/internal/syncmap"
)

// headerSubjects has the subjects of a call: end_user=u-17,task=42, with percent-encoded values.
const headerSubjects = "Bursar-Subjects"

// sessionHeaders are where coding agents name their session: Claude Code, Codex, opencode.
var sessionHeaders = []string{"X-Claude-Code-Session-Id", "Session-Id", "X-Opencode-Session-Id", "X-Session-Id"}

// subjectsOf returns the subjects of a call. The header that the account names for end users gives way only to
// headerSubjects. The error is a *provider.BodyError or one of the client's.
func (g *Gateway) subjectsOf(r *http.Request, request *provider.Request, account string) (client.Subjects, error) {
	subjects, err := g.statedOrDetected(r, request, account)
	if err != nil {
		return nil, err
	}
	settings, err := g.userHeaders(r, account)
	user := r.Header.Get(settings.EndUserHeader)
	if err != nil || user == "" {
		return subjects, err
	}
	if stated, _ := statedSubjects(r.Header); stated[client.SubjectEndUser] != "" {
		return subjects, nil
	}
	if subjects == nil {
		subjects = client.Subjects{}
	}
	if subjects[client.SubjectEndUser] = asSubjectValue(user); len(subjects) > client.MaxSubjects {
		return nil, badBody("The headers %s and %s name more than %d tags together. Send fewer.", headerSubjects, settings.EndUserHeader, client.MaxSubjects)
	}
	return subjects, nil
}

// statedOrDetected returns the subjects of headerSubjects, or else those that the request shows.
func (g *Gateway) statedOrDetected(r *http.Request, request *provider.Request, account string) (client.Subjects, error) {
	subjects, err := statedSubjects(r.Header)
	detected := len(subjects) == 0
	if detected {
		subjects = detectSubjects(r, request)
	}
	if err != nil {
		return nil, err
	}
	if len(subjects) == 0 {
		if g.standby != nil { // during an outage it is too late to ask
			g.settings.learn(r.Context(), g.opts.Client, account)
		}
		return nil, nil
	}
	settings, err := g.settings.of(r.Context(), g.opts.Client, account)
	if err != nil || detected && !settings.DetectSubjects {
		return nil, err
	}
	if !detected && settings.DetectSubjects {
		return withLimitedSubjects(subjects, r, request, settings)
	}
	return subjects, nil
}

// withLimitedSubjects adds to a header's subjects the detected ones that have budgets. Otherwise any label in the
// header would take a call past the budget of its end user or session.
func withLimitedSubjects(stated client.Subjects, r *http.Request, request *provider.Request, settings nodeapi.Settings) (client.Subjects, error) {
	if !settings.LimitsEndUsers && !settings.LimitsSessions {
		return stated, nil
	}
	for name, value := range detectSubjects(r, request) {
		limited := name == client.SubjectEndUser && settings.LimitsEndUsers || name == client.SubjectSession && settings.LimitsSessions
		if limited && stated[name] == "" {
			stated[name] = value
		}
	}
	if len(stated) > client.MaxSubjects {
		return nil, badBody("This call has more than %[2]d tags, including those that Bursar adds for the end user or session. Send fewer tags in the header %[1]s.", headerSubjects, client.MaxSubjects)
	}
	return stated, nil
}

// withSession adds the detected session beside a header's labels. It comes after all other subjects and only if there is
// room, so that a session without a budget never fails a call.
func (g *Gateway) withSession(subjects client.Subjects, r *http.Request, account string) client.Subjects {
	lacksSession := len(subjects) > 0 && subjects[client.SubjectSession] == ""
	if !lacksSession {
		return subjects
	}
	places := client.MaxSubjects
	if g.settings.mayLimitProviders(account) {
		places--
	}
	if placesTaken(subjects) >= places {
		return subjects
	}
	if session := agentSession(r.Header); session != "" && g.settings.detects(account) {
		subjects[client.SubjectSession] = asSubjectValue(session)
	}
	return subjects
}

// statedSubjects reads headerSubjects. It applies the ledger's limits before the call is made.
func statedSubjects(h http.Header) (subjects client.Subjects, err error) {
	for _, pair := range list(strings.Join(h.Values(headerSubjects), ",")) {
		name, encoded, named := strings.Cut(pair, "=")
		value, undecoded := url.PathUnescape(encoded)
		switch _, twice := subjects[name]; {
		case secretscan.Contains([]byte(pair)) || secretscan.Contains([]byte(value)):
			return nil, badBody("The header %s contains a Bursar key or token. Remove the key or token, because this header's values are saved with your usage records.", headerSubjects)
		case !named || !isSubjectName(name):
			return nil, badBody("The header %s has an invalid tag, %.64q. Write each tag as name=value, such as task=42. A name can have 1 to %d characters from a-z, 0-9 and _.", headerSubjects, pair, client.MaxSubjectNameBytes)
		case name == "member":
			return nil, badBody("The header %s cannot name a member. Send the member in %s.", headerSubjects, headerMember)
		case name == client.SubjectTool: // only the gateway names the tool
			continue
		case twice:
			return nil, badBody("The header %s has %s twice. Send it once.", headerSubjects, name)
		case undecoded != nil || !isSubjectValue(value):
			return nil, badBody("In the header %s, the value of %s must be 1 to %d bytes of UTF-8 without control characters. Write a percent sign as %%25, and a comma as %%2C.", headerSubjects, name, client.MaxSubjectValueBytes)
		case len(subjects) == client.MaxSubjects:
			return nil, badBody("The header %s has more than %d tags. Send fewer.", headerSubjects, client.MaxSubjects)
		case subjects == nil:
			subjects = client.Subjects{}
		}
		subjects[name] = value
	}
	return subjects, nil
}

func isSubjectName(s string) bool {
	return s != "" && len(s) <= client.MaxSubjectNameBytes && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789_") == ""
}

func isSubjectValue(s string) bool {
	return s != "" && len(s) <= client.MaxSubjectValueBytes && utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}

// detectSubjects returns the end user and the session that a request names for its provider.
func detectSubjects(r *http.Request, request *provider.Request) (subjects client.Subjects) {
	for _, s := range [...][2]string{{client.SubjectEndUser, endUserOf(r, request)}, {client.SubjectSession, agentSession(r.Header)}} {
		if s[1] == "" {
			continue
		}
		if subjects == nil {
			subjects = client.Subjects{}
		}
		subjects[s[0]] = asSubjectValue(s[1])
	}
	return subjects
}

// headerSafetyIdentifier is where OpenAI's Realtime API takes the end user, because a session has no safety_identifier.
const headerSafetyIdentifier = "Openai-Safety-Identifier"

// customerHeaders are where callers of a LiteLLM proxy name the end user.
var customerHeaders = []string{"X-Litellm-Customer-Id", "X-Litellm-End-User-Id"}

// endUserOf returns the end user that a request names. With an imported key, the body is read as LiteLLM read it.
func endUserOf(r *http.Request, request *provider.Request) string {
	for _, name := range customerHeaders {
		if id := r.Header.Get(name); id != "" {
			return id
		}
	}
	if secretscan.MayBeImported(keyOf(r)) {
		return cmp.Or(request.LiteLLMCustomer(), r.Header.Get(headerSafetyIdentifier))
	}
	return cmp.Or(request.EndUser(), r.Header.Get(headerSafetyIdentifier))
}

// asSubjectValue returns s, or its digest if the ledger cannot take s. The caller did not write s for Bursar,
// so it must not fail the call.
func asSubjectValue(s string) string {
	if isSubjectValue(s) && !secretscan.Contains([]byte(s)) {
		return s
	}
	sum := sha256.Sum256([]byte(s))
	return "sha256:" + hex.EncodeToString(sum[:16])
}

func agentSession(h http.Header) string {
	for _, name := range sessionHeaders {
		if id := h.Get(name); id != "" {
			return id
		}
	}
	return ""
}

// sessionOf returns the session of a request in at most client.MaxSubjectValueBytes, or "". It ignores the
// account's settings, which are about what the ledger keeps.
func sessionOf(r *http.Request) string {
	if stated, _ := statedSubjects(r.Header); stated[client.SubjectSession] != "" {
		return stated[client.SubjectSession]
	}
	if id := agentSession(r.Header); id != "" {
		return asSubjectValue(id)
	}
	return ""
}

const (
	settingsFresh = time.Second            // how long an account's settings count without asking again
	settingsWait  = 250 * time.Millisecond // for newer ones, after which the known ones count
)

// settings remembers what the cluster has said about each account whose keys have called.
//
// Invariant: once something is known about an account, at most one call asks again at a time, and no other
// waits for it. So a cluster that is away delays one call a second.
type settings struct{ accounts syncmap.Map } // of *accountSettings

type accountSettings struct {
	asking sync.Mutex
	known  atomic.Pointer[knownSettings]

	// limitsProviders is what the latest decision on one of the account's calls has said.
	limitsProviders atomic.Bool
}

type knownSettings struct {
	nodeapi.Settings
	at time.Time
}

func (s *settings) entry(account string) *accountSettings {
	found, ok := syncmap.Of(&s.accounts).Load(account)
	if !ok {
		found, _ = syncmap.Of(&s.accounts).LoadOrStore(account, new(accountSettings))
	}
	return found.(*accountSettings)
}

// detects reports whether an account is known to have its subjects detected. It asks nobody.
func (s *settings) detects(account string) bool {
	known := s.entry(account).known.Load()
	return known != nil && known.Subjects && known.DetectSubjects
}

// learn asks for an account's settings if nothing is known about them. After a failure the next call asks.
func (s *settings) learn(ctx context.Context, c *client.Client, account string) {
	if a := s.entry(account); a.known.Load() == nil && a.asking.TryLock() {
		defer a.asking.Unlock()
		ctx, cancel := context.WithTimeout(ctx, settingsWait)
		defer cancel()
		_, _ = a.ask(ctx, c, account)
	}
}

func (s *settings) of(ctx context.Context, c *client.Client, account string) (nodeapi.Settings, error) {
	a := s.entry(account)
	known := a.known.Load()
	if known == nil {
		return a.ask(ctx, c, account)
	}
	if time.Since(known.at) < settingsFresh || !a.asking.TryLock() {
		return known.Settings, nil
	}
	defer a.asking.Unlock()
	ctx, cancel := context.WithTimeout(ctx, settingsWait)
	defer cancel()
	if now, err := a.ask(ctx, c, account); err == nil {
		return now, nil
	}
	a.known.Store(&knownSettings{known.Settings, time.Now()})
	return known.Settings, nil
}

func (a *accountSettings) ask(ctx context.Context, c *client.Client, account string) (nodeapi.Settings, error) {
	now, err := nodeapi.Of(c).Settings(ctx, account)
	if errors.Is(err, client.ErrNotFound) { // the node may be behind, so the next call asks again
		return now, nil
	}
	if err != nil {
		return now, err
	}
	a.known.Store(&knownSettings{now, time.Now()})
	return now, nil
}
