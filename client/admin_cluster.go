package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Cluster is the answer of GET /v1/cluster.
type Cluster struct {
	ID      string        `json:"id"`
	Node    string        `json:"node"`
	Leader  *string       `json:"leader"`
	State   string        `json:"state"`
	Term    uint64        `json:"term"`
	Commit  uint64        `json:"commit"`
	Applied uint64        `json:"applied"`
	Members []ClusterNode `json:"members" nullable:"false"`
	Version int           `json:"cluster_version" doc:"the formats and features in use; it rises once every node has a higher one"`

	TimeZones *TimeZones `json:"time_zones,omitempty" doc:"by which periods are counted"`

	Segments *SegmentCopies `json:"segments,omitempty" doc:"how well the files of sealed ledger lines are kept; absent while that is unknown"`

	Lost []LostNode `json:"lost,omitempty" doc:"nodes that were removed or replaced in the last three days without having stopped in order"`

	Drill            bool     `json:"drill,omitempty" doc:"the cluster was restored with --drill: it writes to no archive, and sends no backup, alert, mail or log"`
	DiscardedSecrets []string `json:"discarded_secrets,omitempty" doc:"what restore --discard-secrets has discarded and nobody has entered again; the first 1,000"`
	PausedRetentions []string `json:"paused_retentions,omitempty" doc:"accounts whose retention a restore has paused; the first 1,000"`

	PeriodsHeldUntil *time.Time `json:"periods_held_until,omitempty" doc:"after a restore, plans' periods get no row and no alert until then, unless they are resumed"`
}

// LostNode says which calls of a lost machine the ledger may lack. It is also the Details of the alert node.lost.
type LostNode struct {
	Node      string    `json:"node"`
	From      time.Time `json:"from" doc:"the ledger may lack calls that began at the node from this time on"`
	To        time.Time `json:"to" doc:"it allowed no call after this time, unless its gateway failed open"`
	RemovedAt time.Time `json:"removed_at"`
}

// TimeZones describes a release of the IANA time zone database.
type TimeZones struct {
	Release     string    `json:"release" doc:"such as 2026f"`
	PublishedAt time.Time `json:"published_at"`
}

// SegmentCopies says how well a Cluster keeps its segments, the files of sealed ledger lines.
type SegmentCopies struct {
	Total       int        `json:"total"`
	Short       int        `json:"short" doc:"segments with a verified copy neither in the archive nor on a majority of the voters"`
	Unavailable int        `json:"unavailable" doc:"those of them of which neither the archive nor a running node has a sound copy"`
	CheckedAt   *time.Time `json:"checked_at" doc:"since then, every running node has hashed all its copies, and the archive was compared with the list; null: unknown"`
}

// ClusterNode is one node of a Cluster.
type ClusterNode struct {
	ID        string           `json:"id"`
	Address   string           `json:"address"`
	Voter     bool             `json:"voter"`
	Leader    bool             `json:"leader"`
	Status    string           `json:"status" enum:"live,dead,drained,removed"`
	Boot      uint64           `json:"session" doc:"number of its boot: grows with every start of the node"`
	Applied   uint64           `json:"applied"`
	LastHeard *time.Time       `json:"last_heard"`
	InDoubt   map[string]int64 `json:"in_doubt" nullable:"false" doc:"amounts leased to a dead or removed node, by capability"`
	Version   *int             `json:"cluster_version" doc:"the highest that the node's program has; null: it has not said"`

	InDoubtLasting    map[string]int64 `json:"in_doubt_lasting,omitempty" doc:"the part of in_doubt in budgets that never reset, such as prepaid credits"`
	InDoubtChargeable map[string]int64 `json:"in_doubt_chargeable,omitempty" doc:"the part of in_doubt that a forfeit with charge would count as used"`
	Removing          bool             `json:"removing,omitempty" doc:"it lets its calls end, and is removed then"`
	DiskWriteMS       *int64           `json:"disk_write_ms,omitempty" doc:"how long a durable write takes on it; absent: unknown"`

	ClockOffsetMS *int64 `json:"clock_offset_ms,omitempty" doc:"how far its clock is ahead of the responding node's; absent: unknown, or it is that node"`
}

// ForfeitNode is the body of POST /v1/cluster/nodes/{id}/forfeit.
type ForfeitNode struct {
	Charge bool `json:"charge" doc:"true counts the lost node's leases as used, since they may have been spent; false releases them, if they are known to be unspent"`
}

// TransferLeadership is the body of POST /v1/cluster/transfer-leadership.
type TransferLeadership struct {
	To string `json:"to,omitempty" doc:"node id; empty: the most suitable"`
}

// The statuses of Health.
const (
	Healthy     = "ok"
	Degraded    = "degraded"    // a node is down, and the others go on
	Unavailable = "unavailable" // the node has no leader, or may not decide calls
)

// Health is the state of the cluster as one node sees it.
type Health struct {
	Status string `json:"status" enum:"ok,degraded,unavailable"`
	Nodes  int    `json:"nodes" doc:"voters of the cluster"`
	Live   int    `json:"live" doc:"those of them that are live"`
	Leader bool   `json:"leader" doc:"the node knows a leader; without one, nothing can be changed"`
	Ready  bool   `json:"ready" doc:"the node can serve checks, as in /readyz"`

	Notice string `json:"notice,omitempty" doc:"a line for every page of the console, as while bursar dev loads its demo"`
}

// Setup makes a cluster's first account and its owner. It works once, while no account has an owner.
type Setup struct {
	Token       string `json:"token,omitempty" doc:"the secret of the setup link, after its last slash; if omitted: the request has a root or admin token for all accounts"`
	Account     string `json:"account" doc:"id of the account; it is created unless it exists"`
	AccountName string `json:"account_name" minLength:"1"`
	Timezone    string `json:"timezone,omitempty" doc:"the account's, such as Europe/Berlin. Default: UTC, or the zone that it has"`
	Name        string `json:"name,omitempty" doc:"the owner's"`
	Email       string `json:"email"`
	Password    string `json:"password"`

	Pseudonyms *bool `json:"pseudonyms,omitempty" doc:"pseudonymize member and end_user, so that people can be erased later; if omitted, a new account does"`
}

// Complete sets the cluster up and signs the owner in, as SignIn does. x.Token is required.
func (x Setup) Complete(ctx context.Context, endpoints []string, options ...AdminOption) (*Admin, SignedIn, error) {
	return enter(ctx, endpoints, "/v1/setup", x, options)
}

// ResumePeriods lets plans' periods close, once the events since a restored backup have been sent again. It is safe to repeat.
func (a *Admin) ResumePeriods(ctx context.Context) error {
	return a.send(ctx, http.MethodPost, "/v1/cluster/resume-periods", repeatable, nil, nil)
}

// ResetTime is the body of POST /v1/cluster/reset-time.
type ResetTime struct {
	Now time.Time `json:"now" doc:"the caller's clock; the request is refused if the node's differs by more than a minute"`
}

// ResetTime sets the cluster's time back to the clocks of its nodes, after a wrong clock has moved it
// ahead. now is the right time, as the caller knows it. It returns ErrConflict if the time is not ahead.
func (a *Admin) ResetTime(ctx context.Context, now time.Time) error {
	return a.send(ctx, http.MethodPost, "/v1/cluster/reset-time", once, ResetTime{Now: now}, nil)
}

// BackupReport is the body of POST /v1/cluster/backup/report.
type BackupReport struct {
	Location string `json:"location" minLength:"1" doc:"where the backup is stored, or was to be"`
	Bytes    int64  `json:"bytes,omitempty" minimum:"0"`
	Error    string `json:"error,omitempty" doc:"why it failed; omitted on success"`
}

// BackupStatus sums up the reports of scheduled backups.
type BackupStatus struct {
	LastSuccessAt *time.Time `json:"last_success_at" doc:"null: never"`
	Location      string     `json:"location" doc:"of the last good backup"`
	Bytes         int64      `json:"bytes" doc:"of the last good backup"`
	LastFailureAt *time.Time `json:"last_failure_at" doc:"null: never"`
	Error         string     `json:"error" doc:"of the latest attempt; empty: it succeeded"`
	Failures      int64      `json:"failures" doc:"total number of failures"`
}

// ReportBackup tells the cluster how a backup has gone, for its metrics and alerts. It takes a token with
// the role backup or root.
func (a *Admin) ReportBackup(ctx context.Context, r BackupReport) error {
	return a.send(ctx, http.MethodPost, "/v1/cluster/backup/report", once, r, nil)
}

// BackupStatus returns when a backup last succeeded, and last failed.
func (a *Admin) BackupStatus(ctx context.Context) (BackupStatus, error) {
	return get[BackupStatus](ctx, a, "/v1/cluster/backup")
}

// Cluster returns the cluster as the answering node sees it.
func (a *Admin) Cluster(ctx context.Context) (Cluster, error) {
	return get[Cluster](ctx, a, "/v1/cluster")
}

// RemoveNode removes a node from the cluster. One that runs lets its calls end first, and may still be a member, with Removing,
// when this returns. What a dead one had leased stays in doubt. The removal is refused while sealed ledger lines need the node's copies.
func (a *Admin) RemoveNode(ctx context.Context, node string) error {
	return a.send(ctx, http.MethodPost, nodePath(node)+"/remove", once, nil, nil)
}

// RemoveNodeAcceptingLoss is RemoveNode, even if the node may have the last copies of sealed ledger
// lines. The refusal of RemoveNode names those lines.
func (a *Admin) RemoveNodeAcceptingLoss(ctx context.Context, node string) error {
	return a.send(ctx, http.MethodPost, nodePath(node)+"/remove?accept_loss=true", once, nil, nil)
}

// ForfeitNode gives up what a lost node had leased. With charge it counts as used, because it may
// have been spent. Otherwise it is free, because it is known not to have been. Prepaid credits are never charged.
func (a *Admin) ForfeitNode(ctx context.Context, node string, charge bool) error {
	return a.send(ctx, http.MethodPost, nodePath(node)+"/forfeit", once, ForfeitNode{Charge: charge}, nil)
}

// Backup writes a copy of everything into w, for `bursar restore`. The copy has every write that
// was acknowledged before the call. index is a log index that it has reached. Backup needs a root
// token. Only ctx bounds it.
//
// An error after the first byte leaves w with a part. A copy that was cut off lacks its end, so
// check a copy before you keep it, as `bursar backup` does.
func (a *Admin) Backup(ctx context.Context, w io.Writer) (index uint64, err error) {
	return a.backup(ctx, "/v1/cluster/backup", w)
}

func (a *Admin) backup(ctx context.Context, path string, w io.Writer) (index uint64, err error) {
	resp, err := a.caller.stream(ctx, &request{method: http.MethodPost, path: path, accept: "application/octet-stream"})
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(w, resp.Body); err != nil {
		return 0, fmt.Errorf("%s: %w", path, err)
	}
	index, err = strconv.ParseUint(resp.Header.Get("Bursar-Index"), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%s: the response has no Bursar-Index", path)
	}
	return index, nil
}

// TransferLeadership hands leadership to the named node, or to the most suitable if empty.
func (a *Admin) TransferLeadership(ctx context.Context, to string) error {
	return a.send(ctx, http.MethodPost, "/v1/cluster/transfer-leadership", once, TransferLeadership{To: to}, nil)
}

func nodePath(node string) string { return "/v1/cluster/nodes/" + url.PathEscape(node) }

// Health returns the state of the cluster as one node sees it. It needs no leader.
func (a *Admin) Health(ctx context.Context) (Health, error) {
	return get[Health](ctx, a, "/v1/cluster/health")
}

// Capacity has the limits that an install is about to reach by growing.
type Capacity struct {
	Limits []CapacityLimit `json:"limits" nullable:"false" doc:"the fullest 1,000"`
}

// CapacityLimit is a limit that is at least 80% reached.
type CapacityLimit struct {
	Limit   string `json:"limit" doc:"such as default_subjects or keys"`
	Account string `json:"account,omitempty" doc:"omitted for a limit of the cluster"`
	ID      string `json:"id,omitempty" doc:"of the entity, the default, the channel or the statement that has the limit"`
	Used    int    `json:"used"`
	Max     int    `json:"max"`
	Summary string `json:"summary"`
	Fix     string `json:"fix"`
}

// Capacity returns the limits of the cluster and its accounts that are at least 80% reached.
func (a *Admin) Capacity(ctx context.Context) (Capacity, error) {
	return get[Capacity](ctx, a, "/v1/cluster/capacity")
}
