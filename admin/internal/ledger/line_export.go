package ledger

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/statement"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// lineWriter writes ledger lines in one format.
type lineWriter interface {
	write(*client.LedgerLine) error
	flush() error
}

// streamLedger answers with every matching line.
func (h *Handlers) streamLedger(
	ctx context.Context, in *listLedgerInput, filter ledger.Filter, after uint64, names lineNames, contentType string, index uint64,
) (*api.Stream, error) {
	return h.StreamPages("ledger", contentType, index, func(w io.Writer) func() (bool, error) {
		var out lineWriter = &ndjsonWriter{json.NewEncoder(w)}
		if contentType == api.TypeCSV {
			c := newCSVWriter(w, names.people.HasPseudonyms())
			c.inert, out = in.Spreadsheet, c
		}
		return func() (bool, error) {
			lines, next, err := h.ListLines(ctx, in.Account, filter, after, api.StreamPage)
			names.nameCharged(h.Machine(), lines)
			for i := range lines {
				if err == nil {
					line := wireLine(&lines[i], &names)
					err = out.write(&line)
				}
			}
			if err == nil {
				err = out.flush()
			}
			after = next
			return next != 0, err
		}
	})
}

type ndjsonWriter struct{ enc *json.Encoder }

func (w *ndjsonWriter) write(l *client.LedgerLine) error { return w.enc.Encode(l) }
func (w *ndjsonWriter) flush() error                     { return nil }

// csvUsage are the capabilities with a column of their own. The column usage has all capabilities,
// as JSON.
var csvUsage = []string{schema.CapRequests, schema.CapInputTokens, schema.CapOutputTokens, schema.CapCachedTokens, schema.CapTokens, schema.CapUSD}

// csvWriter writes a header, and a row for each line. Lists are joined by spaces, which ids do not
// have. Maps are JSON.
type csvWriter struct {
	csv   *csv.Writer
	row   []string
	inert bool // see statement.Inert; a program can ask for exact texts
	names bool // the account has pseudonyms, so a last column has the names
}

func newCSVWriter(w io.Writer, names bool) *csvWriter {
	c := &csvWriter{csv: csv.NewWriter(w), names: names}
	c.row = append(c.row, "seq", "event_id", "kind", "account", "entities", "chain", "key", "member", "model")
	c.row = append(c.row, csvUsage...)
	c.row = append(c.row, "usage", "price_version", "price_model", "price_terms", "service_tier", "basis", "unpriced", "at", "received_at", "settled_at", "node", "index", "reservation", "overage", "late", "unattributed", "metadata",
		"corrects", "correction", "reason", "node_number", "charges", "body_hash", "hash",
		"price_source", "price_revision", "requested_model", "conditions", "cost_stated", "parts", "uncertain", "provider_usage", "subjects")
	if names {
		c.row = append(c.row, "names")
	}
	c.csv.Write(c.row) // the writer keeps an error until flush
	return c
}

func (c *csvWriter) write(l *client.LedgerLine) error {
	c.row = append(c.row[:0], strconv.FormatUint(l.Seq, 10), l.EventID, l.Kind, l.Account,
		strings.Join(l.Entities, " "), strings.Join(l.Chain, " "), api.OrEmpty(l.Key), api.OrEmpty(l.Member), api.OrEmpty(l.Model))
	for _, capability := range csvUsage {
		amount := ""
		if n, ok := l.Usage[capability]; ok {
			amount = strconv.FormatInt(n, 10)
		}
		c.row = append(c.row, amount)
	}
	charges, err := json.Marshal(l.Charges)
	if err != nil {
		return err
	}
	version := ""
	if l.PriceVersion != nil {
		version = strconv.FormatInt(*l.PriceVersion, 10)
	}
	corrects := ""
	if l.Corrects != nil {
		corrects = strconv.FormatUint(*l.Corrects, 10)
	}
	usage, err := json.Marshal(l.Usage)
	if err != nil {
		return err
	}
	metadata, err := json.Marshal(l.Metadata)
	if err != nil {
		return err
	}
	terms, err := json.Marshal(l.PriceTerms)
	if err != nil {
		return err
	}
	c.row = append(c.row, string(usage), version, api.OrEmpty(l.PriceModel), string(terms), l.ServiceTier, l.Basis, strconv.FormatBool(l.Unpriced),
		l.At.Format(time.RFC3339Nano), l.ReceivedAt.Format(time.RFC3339Nano), l.SettledAt.Format(time.RFC3339Nano), l.Node, strconv.FormatUint(l.Index, 10), api.OrEmpty(l.Reservation),
		strconv.FormatBool(l.Overage), strconv.FormatBool(l.Late), strconv.FormatBool(l.Unattributed), string(metadata),
		corrects, api.OrEmpty(l.Correction), l.Reason, strconv.Itoa(l.NodeNumber), string(charges), l.BodyHash, api.OrEmpty(l.Hash))
	c.row = append(c.row, l.PriceSource, strconv.FormatUint(l.PriceRevision, 10), l.RequestedModel, csvJSON(l.Conditions), strconv.FormatBool(l.CostStated),
		csvJSON(l.Parts), csvJSON(l.Uncertain), csvJSON(l.ProviderUsage), csvJSON(l.Subjects))
	if c.names {
		c.row = append(c.row, csvJSON(l.Names))
	}
	for i, cell := range c.row {
		if c.inert && !isInteger(cell) {
			c.row[i] = statement.Inert(cell)
		}
	}
	return c.csv.Write(c.row)
}

func isInteger(s string) bool {
	_, err := strconv.ParseInt(s, 10, 64)
	return err == nil && s[0] != '+'
}

// csvJSON returns a field of a line as JSON, or "" if the line does not have it.
func csvJSON(v any) string {
	b, _ := json.Marshal(v) // texts, and numbers that were checked when the event came
	if s := string(b); s != "null" && s != "{}" {
		return s
	}
	return ""
}

func (c *csvWriter) flush() error {
	c.csv.Flush()
	return c.csv.Error()
}
