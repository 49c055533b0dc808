package clickhouse

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// The query has a row for each group of shares (ledger.ShareFunc). Lines that fail the filter are only counted.
// Hours are grouped by quarters, on which the hours of every time zone begin. Days and months follow the
// cluster's offsets, because ClickHouse has another release of the time zones.
const (
	fromDirectory    = selectSums + `file({files:String}, 'Parquet')` + groupSums
	fromBucket       = selectSums + `s3({files:String}, 'Parquet')` + groupSums
	fromBucketAsRole = selectSums + `s3({files:String}, 'Parquet', extra_credentials(role_arn = {role:String}))` + groupSums

	selectSums = `SELECT wanted, countIf(place = 1) AS lines, min(ms) AS first, max(ms) AS last,
  group_chain, group_member, group_subject, if(wanted, share.1, '') AS group_model, if(wanted, mapKeys(share.3), []) AS capabilities,
  sum(share.2) AS group_events, arrayMap(x -> toString(x), sumForEach(arrayMap(x -> toInt128(x), mapValues(share.3)))) AS amounts
FROM (
  SELECT toUnixTimestamp64Milli("at") AS ms,
    ms + arrayElement({offsets:Array(Int64)}, arrayCount(change -> change <= ms, {changes:Array(Int64)})) AS local_ms,
    toUInt8(ms >= {from:Int64} AND ms < {to:Int64}
      AND ({entity:String} = '' OR has(chain, {entity:String}))
      AND ({member:String} = '' OR member = {member:String})
      AND ({subject_name:String} = '' OR subjects[{subject_name:String}] = {subject_value:String})) AS wanted,
    multiIf(NOT wanted, 0,
      {bucket:String} = 'month', toInt64(toYYYYMM(fromUnixTimestamp64Milli(local_ms, 'UTC'))),
      {bucket:String} = 'day', intDiv(local_ms, 86400000),
      {bucket:String} = 'hour', intDiv(ms, 900000), intDiv(ms, 60000)) AS bucket,
    if(wanted AND {by_chain:UInt8}, chain, []) AS group_chain,
    if(wanted AND {by_member:UInt8}, member, '') AS group_member,
    if(wanted, subjects[{by_subject:String}], '') AS group_subject,
    if(empty(models), [(model, events, usage)], arrayMap(m -> (m.1, m.3, m.4), models)) AS shares
  FROM `
	groupSums = `
  WHERE account = {account:String}
)
ARRAY JOIN shares AS share, arrayEnumerate(shares) AS place
GROUP BY wanted, bucket, group_chain, group_member, group_subject, group_model, capabilities
FORMAT JSONEachRow`
)

func parameters(archive string, r *report.Request) map[string]string {
	var names []string
	for i := range r.Files {
		names = append(names, path.Base(r.Files[i].Name()))
	}
	files := strings.Join(names, ",")
	if len(names) > 1 {
		files = "{" + files + "}"
	}
	f, flag := &r.Filter, map[bool]string{false: "0", true: "1"}
	name, value, _ := strings.Cut(f.Subject, ":")
	var changes, offsets []string
	for at, offset := range r.Zone.Offsets(r.FirstAt, r.LastAt+1) {
		changes = append(changes, strconv.FormatInt(at, 10))
		offsets = append(offsets, strconv.FormatInt(offset, 10))
	}
	return map[string]string{
		"files": archive + segment.Folder(r.Account) + "/" + files, "account": r.Account,
		"from": strconv.FormatInt(f.From, 10), "to": strconv.FormatInt(cmp.Or(f.To, math.MaxInt64), 10),
		"entity": f.Entity, "member": f.Member, "subject_name": name, "subject_value": value,
		"bucket": string(r.Bucket), "changes": "[" + strings.Join(changes, ",") + "]", "offsets": "[" + strings.Join(offsets, ",") + "]",
		"by_chain": flag[r.ByChain], "by_member": flag[r.ByMember], "by_subject": r.Subject,
	}
}

// row is a row of the result. A setting decides whether ClickHouse quotes its large numbers.
type row struct {
	Wanted       uint8       `json:"wanted"`
	Lines        json.Number `json:"lines"`
	First        json.Number `json:"first"`
	Last         json.Number `json:"last"`
	Chain        []string    `json:"group_chain"`
	Member       string      `json:"group_member"`
	Subject      string      `json:"group_subject"`
	Model        string      `json:"group_model"`
	Capabilities []string    `json:"capabilities"`
	Events       json.Number `json:"group_events"`
	Amounts      []string    `json:"amounts"`
	Exception    string      `json:"exception"` // in place of a row, if the query fails after the status was sent
}

// visit passes the row on, and returns how many lines it stands for.
func (x *row) visit(r *report.Request, visit ledger.ShareFunc) (lines uint64, err error) {
	number := func(text json.Number) int64 {
		n, bad := text.Int64()
		err = cmp.Or(err, bad)
		return n
	}
	if lines = uint64(number(x.Lines)); x.Wanted == 0 {
		return lines, err
	}
	if len(x.Amounts) != len(x.Capabilities) {
		return 0, errors.New("ClickHouse returned an invalid result: in one row, the number of amounts differs from the number of metrics")
	}
	e, events := schema.Event{Account: r.Account, Chain: x.Chain, Member: x.Member, Model: x.Model, At: number(x.First)}, number(x.Events)
	if _, end := r.Bucket.Period(r.Zone, e.At); number(x.Last) >= end {
		return 0, fmt.Errorf("ClickHouse's totals cannot be used, because ClickHouse and this node calculate different report periods for the time zone %s", r.Zone.Name)
	}
	for i, capability := range x.Capabilities {
		e.Usage = append(e.Usage, schema.Quantity{Capability: capability, Amount: number(json.Number(x.Amounts[i]))})
	}
	if errors.Is(err, strconv.ErrRange) {
		return 0, &schema.Error{
			Code: schema.CodeConflict, Message: "A total in this report is too large to calculate. Split the report into shorter periods or smaller groups.",
		}
	}
	if !r.ByChain {
		e.Chain = []string{r.Account}
	}
	if x.Subject != "" && err == nil {
		e.Subjects, err = schema.NewSubjects(map[string]string{r.Subject: x.Subject})
	}
	if err != nil {
		return 0, fmt.Errorf("a row of ClickHouse's result: %w", err)
	}
	return lines, visit(&e, events)
}
