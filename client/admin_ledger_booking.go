package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// BillImport is a vendor's file of what it bills for each person. It replaces what its report has booked for its days.
type BillImport struct {
	Vendor string `json:"vendor" required:"false" maxLength:"64" doc:"chatgpt, claude, copilot, cursor, or any other name together with map; default: what the file's headings say"`
	Report string `json:"report,omitempty" maxLength:"64" doc:"tells two workspaces of a vendor apart, and is the provider of the lines; default: the vendor"`
	From   string `json:"from" required:"false" doc:"the first day to replace, as 2026-01-01; default: that of the file's rows, or else of its name"`
	To     string `json:"to" required:"false" doc:"the day after the last, with the same default; a file without dates covers at most one calendar month"`
	File   string `json:"file,omitempty" doc:"as it was saved, in base64: CSV in any usual encoding, gzipped or not, or .xlsx"`
	Clear  bool   `json:"clear,omitempty" doc:"in place of file: take back what the report has booked for these days"`
	DryRun bool   `json:"dry_run,omitempty" doc:"preview it, and write nothing"`

	Logins map[string]string `json:"logins,omitempty" maxProperties:"20000" doc:"members' emails by their logins or other addresses at vendors. The account remembers them; an empty email forgets one"`

	Map           []string `json:"map,omitempty" maxItems:"5" doc:"KEY=COLUMN, where KEY is member, cost, date, model or currency"`
	Where         []string `json:"where,omitempty" maxItems:"20" doc:"COLUMN=VALUE: only such rows are booked"`
	DateFormat    string   `json:"date_format,omitempty" doc:"of dates that are not ISO 8601, such as DD.MM.YYYY"`
	Decimal       string   `json:"decimal,omitempty" enum:"point,comma" doc:"the decimal separator; default: what the numbers show"`
	CostUnit      string   `json:"cost_unit,omitempty" enum:"usd,cent,micro,nano" doc:"default: usd"`
	ExchangeRates []string `json:"exchange_rates,omitempty" maxItems:"20" doc:"what one unit of the file's currency is worth in USD, such as EUR=1.08"`

	FileName    string `json:"file_name,omitempty" maxLength:"1024" doc:"of the vendor's download, which may have its first and last day"`
	CreditPrice string `json:"credit_price,omitempty" maxLength:"32" doc:"dollars for one credit, such as 0.04, if the file counts credits, as ChatGPT's does"`
	Exempt      *bool  `json:"exempt,omitempty" doc:"these rows count in reports, and against no budget. Default: as the report's last import, and at first false"`
}

// ImportedBill says what an import has booked, or would. Amounts are nano-dollars. A row is one person's spend on one model and day.
type ImportedBill struct {
	Report   string `json:"report"`
	FirstDay string `json:"first_day"`
	LastDay  string `json:"last_day"`
	Total    int64  `json:"total" doc:"what the file bills for these days"`
	Before   int64  `json:"before" doc:"what the report had booked for them"`
	Exempt   bool   `json:"exempt,omitempty" doc:"it counts against no budget"`

	Added     int `json:"added" doc:"rows that are new"`
	Changed   int `json:"changed"`
	Unchanged int `json:"unchanged"`

	Vanished BillRows        `json:"vanished" doc:"rows that were booked and that the file lacks; they are taken back"`
	Unknown  BillRows        `json:"unknown" doc:"people who are no members; their spend is booked to the account"`
	Stops    []StoppedBudget `json:"stops" nullable:"false" doc:"the first 100 hard budgets that it exhausts"`
	Stopped  int             `json:"stopped" doc:"how many it exhausts"`
	Notes    []string        `json:"notes,omitempty" doc:"which rows were skipped"`
	Warnings []string        `json:"warnings,omitempty"`
}

// BillRows are some rows of a bill.
type BillRows struct {
	Count int       `json:"count"`
	USD   int64     `json:"usd"`
	Items []BillRow `json:"items" nullable:"false" doc:"the 100 largest"`
}

// BillRow is what a vendor bills for one person.
type BillRow struct {
	Member string `json:"member" doc:"empty: nobody"`
	Day    string `json:"day,omitempty"`
	Model  string `json:"model,omitempty"`
	USD    int64  `json:"usd"`
}

// StoppedBudget is a hard budget that has room now, and has none after a booking.
type StoppedBudget struct {
	Entity string `json:"entity"`
	Member string `json:"member,omitempty"`
	Period string `json:"period" doc:"such as month"`
	Limit  int64  `json:"limit"`
	Used   int64  `json:"used" doc:"afterwards"`
}

// BookedBill is a report whose files are booked.
type BookedBill struct {
	ID           string    `json:"id" doc:"the provider of its lines"`
	Vendor       string    `json:"vendor"`
	KnownThrough string    `json:"known_through,omitempty" doc:"the last day that a file has covered"`
	Unfinished   string    `json:"unfinished,omitempty" doc:"the days of an import that is running or was interrupted; import that file again"`
	ImportedAt   time.Time `json:"imported_at"`
	Exempt       bool      `json:"exempt,omitempty" doc:"its imports count against no budget"`
}

// ManualEntry books a fee or a refund, or moves spend.
type ManualEntry struct {
	ID         string `json:"id" pattern:"^[A-Za-z0-9_][A-Za-z0-9_.-]{0,63}$" doc:"chosen by the caller; the same id counts once"`
	Entity     string `json:"entity,omitempty" doc:"the team or other entity that it charges; default: the member's team on that date"`
	Member     string `json:"member,omitempty" address:"member" doc:"the email of the person whom it charges"`
	FromEntity string `json:"from_entity,omitempty" doc:"makes it a move: this entity is relieved of the amount"`
	FromMember string `json:"from_member,omitempty" address:"member" doc:"the same for a person"`
	Provider   string `json:"provider"`
	Date       string `json:"date,omitempty" doc:"as 2026-01-31, in the account's time zone; default: today"`
	USD        int64  `json:"usd" doc:"nano-dollars; negative for a refund"`
	Reason     string `json:"reason" minLength:"1"`
	DryRun     bool   `json:"dry_run,omitempty" doc:"preview it, and write nothing"`

	Reversed bool            `json:"reversed,omitempty" readOnly:"true"`
	Stops    []StoppedBudget `json:"stops,omitempty" readOnly:"true" doc:"when it is booked: the hard budgets that it exhausts"`
	Warnings []string        `json:"warnings,omitempty" readOnly:"true"`
}

// ImportBill books a vendor's file. The same file again changes nothing.
func (a *Admin) ImportBill(ctx context.Context, account string, x BillImport) (ImportedBill, error) {
	return write[ImportedBill](ctx, a, http.MethodPost, accountPath(account)+"/bill-imports", repeatable, x)
}

// Bills lists the reports whose files are booked, by id.
func (a *Admin) Bills(ctx context.Context, account string) iter.Seq2[BookedBill, error] {
	return pages[BookedBill](ctx, a, accountPath(account)+"/bills", url.Values{})
}

// CreateManualEntry books an entry. If x has no id, it gets one, so that it counts once however often it is sent.
func (a *Admin) CreateManualEntry(ctx context.Context, account string, x ManualEntry) (ManualEntry, error) {
	if x.ID == "" {
		x.ID = "ent_" + NewEventID()
	}
	return write[ManualEntry](ctx, a, http.MethodPost, accountPath(account)+"/manual-entries", repeatable, x)
}

// ManualEntries lists entries, newest first.
func (a *Admin) ManualEntries(ctx context.Context, account string) iter.Seq2[ManualEntry, error] {
	return pages[ManualEntry](ctx, a, accountPath(account)+"/manual-entries", url.Values{})
}

// ReverseManualEntry takes an entry back by further lines, once.
func (a *Admin) ReverseManualEntry(ctx context.Context, account, id string) (ManualEntry, error) {
	path := accountPath(account) + "/manual-entries/" + url.PathEscape(id) + "/reverse"
	return write[ManualEntry](ctx, a, http.MethodPost, path, repeatable, nil)
}
