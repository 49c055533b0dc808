// Package apply implements "bursar apply", which makes a cluster match a configuration file, and "bursar account
// export", which writes an account as such files. The package reaches the cluster only through the control API.
// Connections and output belong to cmd/bursar/cli, and commands for single objects to cmd/bursar/ctl.
//
// # Formats
//
// A configuration file is YAML or JSON. The file's top level and each account in the file are called sections. A
// section has one list for each kind, which is a resource type such as policies. An entry of a list is an API object,
// and may carry a mark: a flag such as create_only that restricts how the entry is applied.
//
//	entity_types: [{id: team, parents: [account]}]            <- a list of the cluster's section
//	accounts:
//	  - id: acme                                              <- an account's section
//	    entities:                                             <- the list of one kind
//	      - {id: data, type: team}                            <- an entry
//	    keys:
//	      - {name: ci, entity: data, create_only: true}       <- an entry with a mark
//
// A configuration larger than MaxConfiguration is NDJSON. Each line is an object with one key, which names the type.
// Entities and budgets ("assignment") belong to the account that was named last. NDJSON has no marks, and never prunes.
//
//	{"account": {"id": "acme", "name": "Acme"}}
//	{"entity": {"id": "data", "type": "team"}}
//	{"assignment": {"entity": "data", "capability": "usd", "limit": 250.00, "cadence": "month"}}
//
// An export is a directory. The left column can be applied in this order, and the right column is only a record.
// Secrets are replaced by $NAME variables. An oversized YAML file continues in account-2.yaml, and so on.
//
//	cluster.yaml     shared settings, with --cluster      ledger.ndjson         the ledger
//	tree.ndjson      many entities and budgets            audit.ndjson          the audit trail
//	guardrails.yaml  guardrails that need secrets         statements/ID.json    also as .csv and .pdf
//	account.yaml     the account's configuration          records/NAME.ndjson   objects as the API lists them
//	services.yaml    other objects that need secrets      manifest.json         the list of files, written last
//	members.yaml     members and their roles
//
// # Flow
//
//	read --> check --+--> rehearse --> write --> prune --> report
//	                 |                                       ^
//	                 +--> compare (with --dry-run) ----------+
//
// Reading decodes the file, and checking validates the whole file before anything is written. A rehearsal is a silent
// dry run that warns whose calls the file would block or allow. Only a run with --prune, or with several policies and
// defaults in an account, is rehearsed. Writing follows the order of Kinds, and is not atomic but safe to repeat. A
// survey then finds the stored objects that the file does not list. With --prune, the user confirms their removal
// before the first write, and they are removed only after every write has succeeded.
//
// # Files
//
//	apply.go                     the command and its flags
//	kind.go, kinds.go            the table of resource types, which drives every stage
//	file.go, lines.go            the notation of YAML and JSON files; loading NDJSON
//	marks.go, secrets.go         create_only and update_only; $NAME variables and masked URLs
//	check.go                     validation before the first write
//	write.go, unchanged.go       writing a section; skipping unchanged entries
//	stored.go, entity_tree.go    cached reads of stored objects, and of an account's entities
//	dryrun.go, diff.go           comparing writes with stored objects, field by field
//	archived.go                  listed entities that are archived
//	assumed.go, effects.go       previews that depend on earlier writes; the rehearsal
//	others.go, prune*.go         the survey; removing objects, and the rules that protect objects
//	report.go                    the summary and new secrets
//	access.go, trust.go          policies and keys; trusts
//	budget*.go, prices.go        budgets and defaults; prices and discounts
//	member*.go, services.go      members and roles; providers, channels and other external services
//	export*.go                   the export of an account
package apply
