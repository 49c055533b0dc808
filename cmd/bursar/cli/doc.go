// Package cli holds the code that bursar's client commands share: flags, connections, edits and output.
//
// The package defines no command except shell completion. Package ctl has the commands for each resource, package
// apply reads and writes configuration files, and package node runs servers. Flags are parsed by kong.
//
// # From flags to output
//
// A command embeds AdminFlags or DataFlags, and does its work in a function that receives a Conn.
//
//	arguments
//	  │ WithDefaultAccount  inserts the saved account, if the user left the account out
//	  │ kong                fills the command's struct from flags and environment variables
//	  ▼ AdminFlags.With     picks the address and the token, and resolves dates in the account's time zone
//	Conn ──► client.Admin ──► ChangeTransport (if the command changes settings) ──► control plane
//	  ├─ response ──► Printer ──► a table or JSON on standard output
//	  └─ error ─────► Explain ──► the server's message, with a hint
//
// # Writes
//
// A command that embeds ChangeFlags builds a PUT from its flags alone. ChangeTransport decides what is sent:
//
//	PUT ─┬─ with --replace ──────────────────────► POST /v1/preview ──► PUT
//	     └─ GET the resource ─┬─ not found ──────► POST /v1/preview ──► PUT with If-None-Match: *
//	                          └─ found ──► edit ─► POST /v1/preview ──► POST /v1/edit
//
// An edit either lists the fields to change (Write.Only), or holds the resource before and after the change (Write.From
// and Write.Body). If another client creates the resource first, the conditional PUT is retried as an edit. The PUT of
// a key or an account keeps omitted fields, so for them --replace sends an edit that clears fields.
//
// The preview's warnings are printed after the write succeeds, or before the question if the user must confirm.
// A failed preview never blocks a write.
//
// # Contexts
//
// A context is a saved cluster address, default account and credential. Package login stores the contexts in
// contexts.json, in the user's configuration directory or in BURSAR_CONFIG_DIR:
//
//	{"current": "work", "contexts": {
//	  "work": {"admin": URL, "gateway": URL, "account": "acme", "login": {…}},
//	  "ci":   {"admin": URL, "token_file": PATH}}}
//
// A command uses the context named by --context, else by BURSAR_CONTEXT, else by "current". An explicit token or
// a different address takes precedence over the context.
//
// # Short forms
//
//	budget      METRIC=LIMIT/PERIOD[@MODEL,...]   usd=5.00/month   tokens=unlimited/day   usd=1_000/2w
//	allowance   METRIC=AMOUNT/PERIOD              credits=1000/month
//	rate limit  METRIC=LIMIT/PERIOD[,BURST]       requests=60/minute,10
//	subject     NAME:VALUE or NAME=VALUE          end_user:u-17
//
// The API calls a metric a capability, and takes amounts as integers in the metric's smallest unit.
//
// # Files
//
//	connect.go      Conn, and the flags that open a connection
//	context.go      the choice of a saved context, and of its token and account
//	commandline.go  command lines before parsing, environment variables, and durations
//	completion*.go  shell completion of commands, flags and IDs
//	changes.go      ChangeTransport, which previews writes and prints warnings
//	edit*.go        turning a PUT into an edit of the stored resource
//	fields.go       the struct tags that map flags to a resource's fields
//	lists.go        the caches that package apply keeps on a Conn
//	amount.go       amounts, limits and prices
//	short_forms.go  budgets, allowances and rate limits
//	dates.go        dates, times and time zones
//	subject.go      flags that hold subjects
//	files.go        files named on the command line
//	output*.go      tables and JSON
//	progress.go     progress lines for long commands
//	errors.go       exit codes, and hints for API errors
package cli
