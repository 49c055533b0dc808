package clickhouse

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/report"
)

const (
	filesPerQuery = 256              // their names are in the URL
	queryWait     = 55 * time.Second // for all files: the control plane has a minute for its response
	maxRows       = 20_000_000
	maxErrorBytes = 500
)

// Engine is safe for concurrent use.
type Engine struct {
	server  *url.URL
	archive string // as the nodes name it
	files   string // as ClickHouse does, with a slash at the end
	query   string
	role    string
	http    *http.Client
}

// New returns an engine at a server's URL, which may have a user, a password and settings. archive is the archive's
// location for the nodes, and files that for ClickHouse: an absolute path, or the URL of a bucket's prefix.
func New(server, archive, files string) (*Engine, error) {
	u, err := url.Parse(server)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, errors.New("give the URL of ClickHouse's HTTP interface, as https://user:password@clickhouse:8443") // err has the password
	}
	if strings.ContainsAny(files, "*?{}") {
		return nil, errors.New("the archive's location must not contain * ? { or }, because ClickHouse reads them as wildcards")
	}
	e := &Engine{server: u, archive: archive, files: strings.TrimRight(files, "/") + "/", query: fromDirectory}
	if strings.Contains(files, "://") {
		e.query = fromBucket
	}
	e.http = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return e, nil
}

var roleForm = regexp.MustCompile(`^arn:[a-z-]+:iam::\d{12}:role/[\w+=,.@/-]{1,576}$`)

// AssumeRole has ClickHouse read the bucket with an IAM role, as ClickHouse Cloud must
// (https://clickhouse.com/docs/reference/functions/table-functions/s3). Call it before the first query.
func (e *Engine) AssumeRole(arn string) error {
	if e.query == fromDirectory {
		return errors.New("a role can be used only if --archive is an S3 bucket")
	}
	if !roleForm.MatchString(arn) {
		return errors.New("give a role's ARN, as arn:aws:iam::111122223333:role/ledger-reader")
	}
	e.query, e.role = fromBucketAsRole, arn
	return nil
}

// Archive implements report.Engine.
func (e *Engine) Archive() string { return e.archive }

// Subtotals implements report.Engine.
func (e *Engine) Subtotals(ctx context.Context, r *report.Request, visit ledger.ShareFunc) error {
	ctx, cancel := context.WithTimeout(ctx, queryWait)
	defer cancel()
	for files := range slices.Chunk(r.Files, filesPerQuery) {
		part := *r
		part.Files = files
		if err := e.ask(ctx, &part, visit); err != nil {
			return err
		}
	}
	return nil
}

func (e *Engine) ask(ctx context.Context, r *report.Request, visit ledger.ShareFunc) error {
	body, err := e.post(ctx, parameters(e.files, r))
	if err != nil {
		return err
	}
	defer body.Close()
	var want, seen uint64
	for i := range r.Files {
		want += r.Files[i].Lines()
	}
	rows := json.NewDecoder(body)
	for n := 0; ; n++ {
		var x row
		if err := rows.Decode(&x); errors.Is(err, io.EOF) {
			break
		} else if err != nil || x.Exception != "" || n == maxRows {
			return fmt.Errorf("ClickHouse's result could not be read to the end, and stopped at row %d: %v %.*s", n+1, err, maxErrorBytes, x.Exception)
		}
		lines, err := x.visit(r, visit)
		if seen += lines; err != nil {
			return err
		}
	}
	if seen != want {
		return fmt.Errorf("ClickHouse read %[1]d ledger lines instead of the expected %[2]d. Check that ClickHouse can read the files %[3]s to %[4]s in %[5]s", seen, want, r.Files[0].Name(), r.Files[len(r.Files)-1].Name(), e.files)
	}
	return nil
}

func (e *Engine) post(ctx context.Context, parameters map[string]string) (io.ReadCloser, error) {
	u, query := *e.server, e.server.Query()
	for name, value := range parameters {
		query.Set("param_"+name, escaper.Replace(value))
	}
	if e.role != "" {
		query.Set("param_role", e.role)
	}
	u.RawQuery = query.Encode()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, u.String(), strings.NewReader(e.query))
	var response *http.Response
	if err == nil {
		response, err = e.http.Do(request)
	}
	if withURL, ok := errors.AsType[*url.Error](err); ok { // whose query may have a password
		err = withURL.Err
	}
	if err != nil {
		return nil, fmt.Errorf("ClickHouse at %s: %w", u.Host, err)
	}
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		text, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorBytes))
		return nil, fmt.Errorf("ClickHouse at %s responds with status %d: %q", u.Host, response.StatusCode, text)
	}
	return response.Body, nil
}

// escaper writes a parameter as ClickHouse reads it: like a field of the format TabSeparated.
var escaper = strings.NewReplacer(`\`, `\\`, "\t", `\t`, "\n", `\n`, "\r", `\r`, "\x00", `\0`)
