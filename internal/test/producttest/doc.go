// Package producttest tests the whole product where features meet.
//
// A seed becomes a script: two accounts made of some of the features that touch a budget, calls through the real
// gateway and the real Go client to a provider that keeps its own books, changes while those calls run, and faults.
// Three nodes run it in virtual time. Package oracle, which shares no code with the product, then judges the ledger,
// the balances and every answer. A script that fails is shrunk, and kept in testdata once the fault is fixed.
//
// Apart from node.go, the package uses only HTTP and the exported client and gateway. The simulation has the harder
// faults (disks, clocks, several at once) for fewer features.
//
//	features.go  the table of features            generate.go  from a seed to a script
//	script.go    scripts and their text           verbs.go     what a script can do
//	shrink.go    from a script to a shorter one   run.go       one run, from start to judgement
//	node.go      a node in memory                 faults.go    killed, cut off and lost nodes
//	member.go    members who move with their keys
//	tenant.go    an account, and its requests     admin.go     budgets, defaults, raises, moves and keys
//	direct.go    calls with the Go client         chat.go      calls through a gateway
//	batch.go     batches                          provider.go  the provider and its books
//	socket.go    calls as turns on a WebSocket
//	guardrail.go a guardrail, and its service
//	erase.go     pseudonyms, erasures, and the names in lines
//	allowance.go a plan with an allowance
//	credits.go   credit grants, debits and refunds, and their books
//	booking.go   bills and manual entries
//	plan.go      changes of plan
//	gateways.go  gateways, and their crashes      books.go     reading ledgers and balances
//	roles.go     members with built-in roles      names.go     what a further entity does to a call
//	tool.go      calls of MCP tools, and their server
//
// Three further tests run one node (install_test.go). A feature that depends on time joins years_test.go, which lets ten
// years pass. A route joins extremes_test.go by itself, which sends it boundary values, and customers_test.go,
// which counts the rows that it reads for one customer among many. bookings_test.go takes vendors' bills through a year.
// On such a node, leads_test.go generates what leads and members do, and key_life_test.go lets keys and roles age.
// count_test.go makes one limit in every way on a random ledger, on three nodes.
// allocated_credits_test.go divides a plan, and generates what changes its balance.
// stops_test.go generates writes to pools, and compares the callers that each stops with those that its preview names.
// status_test.go compares the statuses of keys, entities and providers with real calls.
// observing_test.go runs a customer that observes beside an enforced twin.
// burst_test.go counts the answers that a budget buys for a burst of calls.
// provider_budgets_test.go spreads bursts over providers that have budgets.
// entity_tree_test.go generates trees of customers, whose rows checks and the ledger judge.
// row_figures_test.go has the property that each of those rows equals its plan, or else the usage report for its period.
// one_customer_test.go generates calls that name several customers, and has the limits of unknown names and moved users.
// feature_rates_test.go generates features' prices, changes them under running calls, and corrects and refunds those.
// waits_test.go measures the manual's table of what a check waits for, on three nodes.
// boundary_test.go gives and takes roles in two orgs, and calls with every key after each change.
// sight_test.go plants marks in every part of an account, and looks for them in every answer to every restricted role.
// sight_writes_test.go has every restricted role act on people whom projects share, and finds nothing changed or read elsewhere.
// mcp_reach_test.go has who may use an MCP server, generates what restricted roles try to change that, and upgrades it.
// operators_cap_test.go tries every way to lift a cap at a shared provider.
// tightening_test.go compares what each role can obtain before and after an owner lowers a limit.
//
// A seed decides the script, but not the order of goroutines, raft's elections or the clients' jitter. So a failure
// may need a few runs to show again.
package producttest
