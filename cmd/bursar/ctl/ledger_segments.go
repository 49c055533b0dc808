package ctl

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/awshost"
	"github.com/bursar-dev/bursar/internal/message"
)

type ledgerSegmentsCmd struct {
	Account string `arg:"" help:"ID of the account."`
	cli.AdminFlags
}

// Run implements kong's command.
func (c *ledgerSegmentsCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		all, err := client.Collect(s.LedgerSegments(ctx, c.Account))
		if err != nil {
			return err
		}
		if s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, append([]client.LedgerSegment{}, all...))
		}
		return cli.WriteTable(s.Out, []cli.Column[client.LedgerSegment]{
			{Title: "FROM", Number: true, Cell: func(x client.LedgerSegment) string { return strconv.FormatUint(x.From, 10) }},
			{Title: "THROUGH", Number: true, Cell: func(x client.LedgerSegment) string { return strconv.FormatUint(x.Through, 10) }},
			{Title: "LATEST EVENT", Cell: func(x client.LedgerSegment) string { return x.LastAt.Format(time.RFC3339) }},
			{Title: "SIZE", Number: true, Cell: func(x client.LedgerSegment) string { return cli.SizeText(x.Bytes) }},
			{Title: "ARCHIVED", Cell: func(x client.LedgerSegment) string { return cli.YesNo(x.Archived) }},
			{Title: "FILE", Cell: func(x client.LedgerSegment) string {
				if x.WrittenOff {
					return x.Name + " (written off)"
				}
				return x.Name
			}},
		}, all)
	})
}

// LedgerSQLCmd is `bursar ledger sql`.
type LedgerSQLCmd struct {
	Engine     string `help:"Database to print SQL for: clickhouse, duckdb, or both." enum:"clickhouse,duckdb,both" default:"both" env:"-"`
	Archive    string `help:"Location of the ledger's archive, as given to the nodes in --archive. If omitted, the SQL has a placeholder for you to fill in." env:"BURSAR_ARCHIVE" placeholder:"URL"`
	S3Endpoint string `name:"s3-endpoint" help:"URL of an S3-compatible server. Default: Amazon S3." env:"BURSAR_S3_ENDPOINT,AWS_ENDPOINT_URL_S3" placeholder:"URL"`
	S3Region   string `name:"s3-region" help:"Region of the bucket." env:"BURSAR_S3_REGION,AWS_REGION" default:"us-east-1" placeholder:"REGION"`
}

// Help implements kong's HelpProvider.
func (*LedgerSQLCmd) Help() string {
	return `The SQL creates two views: bursar_ledger has one row for each archived ledger line, and bursar_ledger_models splits each line's cost by model.
Amounts in the usd column are in nano-dollars (billionths of a dollar).
Give ClickHouse or DuckDB read access to the archive. Queries read the archive directly, so Bursar does not have to be running.`
}

// The views have the same columns in both engines. %s stands for the table function that reads the files.
const (
	ledgerView = `CREATE OR REPLACE VIEW bursar_ledger AS
SELECT account, seq, event_id, kind, corrects, "at", settled_at, chain, "key", member, model, subjects, events, usd, usage, models
FROM %s;
`
	duckDBModelsView = `CREATE OR REPLACE VIEW bursar_ledger_models AS
SELECT account, seq, "at", chain, share.model AS model, share.usd AS usd
FROM (SELECT account, seq, "at", chain, unnest(if(len(models) = 0, [{'model': model, 'usd': usd}], models)) AS share FROM bursar_ledger);
`
	clickHouseModelsView = `CREATE OR REPLACE VIEW bursar_ledger_models AS
SELECT account, seq, "at", chain, share.1 AS model, share.2 AS usd
FROM (SELECT account, seq, "at", chain, arrayJoin(if(empty(models), [(model, usd)], arrayMap(m -> (m.1, m.2), models))) AS share FROM bursar_ledger);
`
)

// Run implements kong's command.
func (c *LedgerSQLCmd) Run(k *kong.Context) error {
	location := strings.TrimRight(cmp.Or(c.Archive, "s3://BUCKET/PREFIX"), "/")
	// The engines differ in how they escape and expand these.
	if strings.ContainsFunc(location+c.S3Endpoint+c.S3Region, func(r rune) bool { return r < ' ' || strings.ContainsRune(`'\*?{}`, r) }) {
		return cli.UsageError{Err: message.New("The archive's location cannot contain any of these characters: ' \\ * ? { }")}
	}
	files := location + "/*/*.parquet"
	var duckDB, clickHouse string
	if path, ok := strings.CutPrefix(files, "file://"); ok {
		duckDB, clickHouse = "read_parquet('"+path+"')", "file('"+path+"', 'Parquet')"
	} else if path, ok := strings.CutPrefix(files, "s3://"); ok {
		duckDB, clickHouse = "read_parquet('"+files+"')", "s3('"+BucketURL(c.S3Endpoint, c.S3Region, path)+"', 'Parquet')"
	} else {
		return cli.UsageError{Err: message.New("--archive must have the form s3://bucket/prefix or file:///directory.")}
	}
	var scripts []string
	if c.Engine != "duckdb" {
		scripts = append(scripts, "-- ClickHouse\n"+fmt.Sprintf(ledgerView, clickHouse)+clickHouseModelsView)
	}
	if c.Engine != "clickhouse" {
		scripts = append(scripts, "-- DuckDB\n"+fmt.Sprintf(ledgerView, duckDB)+duckDBModelsView)
	}
	_, err := io.WriteString(k.Stdout, strings.Join(scripts, "\n"))
	return err
}

// BucketURL returns the URL of a path that begins with a bucket's name. An empty endpoint is Amazon S3.
func BucketURL(endpoint, region, path string) string {
	return cmp.Or(strings.TrimRight(endpoint, "/"), awshost.URL("s3", region)) + "/" + path
}
