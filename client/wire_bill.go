package client

import "time"

// Bill is the body of POST …/reconciliations: a provider's CSV export, and how to read it.
type Bill struct {
	CSV        string   `json:"csv" required:"false" doc:"the text of the file"`
	Map        []string `json:"map,omitempty" maxItems:"20" doc:"KEY=COLUMN, where KEY is date, model, cost, currency, end or a capability; not needed for the exports of OpenAI, Anthropic, OpenRouter, Azure, AWS, Google and FOCUS"`
	Delimiter  string   `json:"delimiter,omitempty" enum:"comma,semicolon,tab" doc:"the one to try first; the header decides"`
	DateFormat string   `json:"date_format,omitempty" doc:"of dates that are not ISO 8601, such as DD.MM.YYYY"`
	CostUnit   string   `json:"cost_unit,omitempty" enum:"usd,cent,micro,nano" doc:"default: usd"`
	Timezone   string   `json:"timezone,omitempty" doc:"of the provider's days; default: UTC"`
	Aliases    []string `json:"aliases,omitempty" maxItems:"100" doc:"PATTERN=NAME: models that match are compared under one name"`
	Only       []string `json:"only,omitempty" maxItems:"100" doc:"patterns of the models to compare; default: all"`
	Tolerance  string   `json:"tolerance,omitempty" doc:"dollars by which a day's model may differ, such as 0.01; default: 0"`

	File          string   `json:"file,omitempty" doc:"in place of csv: the file as it was saved, in base64; CSV in any usual encoding, gzipped or not, or .xlsx"`
	Decimal       string   `json:"decimal,omitempty" enum:"point,comma" doc:"the decimal separator; default: what the numbers show"`
	ExchangeRates []string `json:"exchange_rates,omitempty" maxItems:"20" doc:"what one unit of the bill's currency is worth in USD, such as EUR=1.08"`
}

// Reconciliation says where a bill and the ledger differ.
type Reconciliation struct {
	Format   string           `json:"format" doc:"the format that the file was read as"`
	Compared int              `json:"compared" doc:"combinations of day, model and capability"`
	Beyond   int              `json:"beyond_tolerance" doc:"how many of them differ"`
	LeftOut  int              `json:"left_out" doc:"rows of the bill whose models were not compared"`
	Items    []BillDifference `json:"items" nullable:"false" doc:"the first 1,000 that differ, by day and model"`
	Totals   []BillAmounts    `json:"totals" nullable:"false" doc:"of everything that was compared"`
	Notes    []string         `json:"notes,omitempty" doc:"which rows were skipped, and what to check"`
}

// BillAmounts are exact decimals in whole units of a capability. They are text, because a bill may
// have more decimals than the ledger.
type BillAmounts struct {
	Capability string `json:"capability"`
	Ours       string `json:"ours"`
	Theirs     string `json:"theirs"`
	Difference string `json:"difference" doc:"ledger minus bill"`
}

// BillDifference is one model on one day of the provider.
type BillDifference struct {
	Day       string      `json:"day"`
	From      time.Time   `json:"from"`
	To        time.Time   `json:"to"`
	Model     string      `json:"model" doc:"after aliases"`
	OurModels []string    `json:"our_models" nullable:"false" doc:"its names in the ledger on that day"`
	Only      string      `json:"only,omitempty" enum:"ours,theirs" doc:"it is missing from the other side"`
	Amounts   BillAmounts `json:"amounts"`
}
