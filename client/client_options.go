package client

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// AwayPolicy says what Check, Checks and Reserve do if no node of Bursar answers.
type AwayPolicy int

// The policies. A refused token, a malformed request and a cancelled context are errors under both.
// Only Bursar's absence opens the gate, and the client's own backlog never does.
const (
	// FailClosed returns an error that matches ErrUnavailable. The call must not be made.
	FailClosed AwayPolicy = iota
	// FailOpen grants the call, with Degraded set and the code CodeUnavailable. Limits do not hold
	// for such calls. What they use is recorded once Bursar is back. A context's deadline that passes
	// while a node has been silent for 10 ms or more counts as Timeout does.
	FailOpen
)

// Options configures a Client. A zero field means the default, which its comment gives.
type Options struct {
	// Endpoints are the base URLs of the data plane, such as "http://10.0.0.1:7070": several nodes,
	// or one load balancer. Default: the comma-separated list in BURSAR_ENDPOINT.
	Endpoints []string
	// Token is a service token ("bt_…"). It or TokenSource is required, but without Endpoints the default is BURSAR_TOKEN.
	Token string
	// TokenSource returns the present token, for one that is renewed while the program runs. It is asked at the first
	// request, and after a 401 at most once a second. With a new token the request is repeated, and queued usage is sent.
	TokenSource func() (string, error)
	// WhenAway says what to do if Bursar does not answer. Default: FailClosed.
	WhenAway AwayPolicy
	// Encoding is the encoding of bodies. Default: JSON.
	Encoding Encoding

	// Timeout bounds a check and each operation on a reservation, with all its tries. After it, a commit is queued.
	// In a burst, the others also wait for a connection for as long as the node answers the requests ahead of them.
	// Default: 3 s, so that one node may hang and another still has its time.
	Timeout time.Duration
	// TryTimeout bounds one try of a check, release or extend. Default: 1.5 s. A node nearly always decides in less than a
	// millisecond, and waits at most a second for other nodes. A check with a longer WaitMS has
	// 500 ms more than that.
	TryTimeout time.Duration
	// ClusterWait is how long a check, release or extend is repeated while nodes answer that they elect a leader, or that
	// theirs is slow. At most 10 s help, because a node without a leader then stops deciding. Default: 0, so the caller gets
	// ErrUnavailable after the usual tries.
	ClusterWait time.Duration
	// IngestTimeout bounds one request of Ingest or of a Recorder, with all its tries. Default: 20 s.
	IngestTimeout time.Duration
	// IngestTryTimeout bounds one try of an ingest. Default: 5 s. A node may wait 2 s for a
	// majority before it answers.
	IngestTryTimeout time.Duration
	// MaxTries bounds the tries of one call. Default: 3, or the number of endpoints if that is
	// more, but at most 5.
	MaxTries int
	// MaxQueuedCommits bounds the commits that wait in memory because no node has confirmed them. Together they may
	// take 2 KiB for each. Default: 20,000.
	MaxQueuedCommits int

	// UsageLog gets the events that were rejected or dropped, the checks that a budget cannot count, and the beginning
	// and the end of failing open. Default: slog.Default().
	UsageLog *slog.Logger

	// OnDecision is called once for each check and reservation, also those of a Transport, for metrics or a log.
	// It runs in the caller's goroutine, before the caller gets the result.
	OnDecision func(DecisionReport)

	// HTTPClient replaces the default one, which has up to 512 connections to each node, half of them for ingests. Its
	// Timeout and MaxConnsPerHost should be zero, because the client would take their effects for a node's silence.
	// With a client of your own, concurrent callers share no requests.
	HTTPClient *http.Client
}

// Defaults of Options.
const (
	defaultTimeout          = 3 * time.Second
	defaultTryTimeout       = 1500 * time.Millisecond
	waitSlack               = 500 * time.Millisecond // for the way, beyond a check's WaitMS
	defaultIngestTimeout    = 20 * time.Second
	defaultIngestTryTimeout = 5 * time.Second
	defaultMaxQueuedCommits = 20_000
	defaultMaxTries         = 3
	maxDefaultTries         = 5
	maxConnsPerLane         = 256
	maxConnsPerNode         = 2 * maxConnsPerLane
	idleTimeout             = 30 * time.Second // shorter than a server's
)

func (o Options) withDefaults() Options {
	o.Timeout = orDefault(o.Timeout, defaultTimeout)
	o.TryTimeout = orDefault(o.TryTimeout, defaultTryTimeout)
	o.IngestTimeout = orDefault(o.IngestTimeout, defaultIngestTimeout)
	o.IngestTryTimeout = orDefault(o.IngestTryTimeout, defaultIngestTryTimeout)
	o.MaxQueuedCommits = orDefault(o.MaxQueuedCommits, defaultMaxQueuedCommits)
	o.MaxTries = orDefault(o.MaxTries, triesFor(len(o.Endpoints)))
	return o
}

func triesFor(endpoints int) int {
	return min(max(defaultMaxTries, endpoints), maxDefaultTries)
}

func orDefault[T int | time.Duration](v, def T) T {
	if v <= 0 {
		return def
	}
	return v
}

// baseURLs checks endpoints and removes trailing slashes.
func baseURLs(endpoints []string) ([]string, error) {
	if len(endpoints) == 0 {
		return nil, errors.New("no endpoints")
	}
	if len(endpoints) > maxEndpoints {
		return nil, fmt.Errorf("%d endpoints, at most %d are allowed", len(endpoints), maxEndpoints)
	}
	bases := make([]string, 0, len(endpoints))
	for i, s := range endpoints {
		u, err := url.Parse(s)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
			return nil, fmt.Errorf("endpoint %d is not a URL like http://host:port", i+1)
		}
		if u.RawQuery != "" || u.Fragment != "" || u.User != nil {
			return nil, fmt.Errorf("endpoint %q must not have a user, query or fragment", u.Redacted())
		}
		bases = append(bases, strings.TrimRight(u.String(), "/"))
	}
	return bases, nil
}

// newHTTPClient returns the default HTTP client. It reuses connections. It returns a redirect as
// the answer, so the token never follows one.
func newHTTPClient(bases []string, dataPlane bool) *http.Client {
	h := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	if dataPlane {
		h.Transport = newHostTransports(bases)
	} else {
		h.Transport = newTransport()
	}
	return h
}

func newTransport() *http.Transport {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.MaxIdleConns = 0
	t.MaxConnsPerHost, t.MaxIdleConnsPerHost = maxConnsPerNode, maxConnsPerNode // a node that pauses must not be flooded
	t.IdleConnTimeout = idleTimeout
	return t
}
