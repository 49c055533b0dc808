package main

// mcpBugs open an MCP server to somebody whom nobody has chosen, or close it to a caller at the upgrade.
var mcpBugs = []bug{
	{
		name:   "mcp: a root's policy opens a server to customers",
		breaks: "a customer reads the company's data",
		file:   "enforcer/check_mcp.go",
		old:    "isVendorsRoot := n == root && o.ofCustomer",
		new:    "isVendorsRoot := n > root",
		test:   "TestAnMCPServerIsOpenOnlyToItsOwnAccountOutsideCustomers",
		in:     "internal/test/producttest",
	},
	{
		name:   "mcp: a customer's admin opens a server",
		breaks: "a customer reads the company's data by a policy of its own",
		file:   "enforcer/check_mcp.go",
		old:    "openers.leastRank = customer + 1",
		new:    "openers.leastRank = 0",
		test:   "TestNoRestrictedRoleOpensChangesOrReadsAnMCPServer",
		in:     "internal/test/producttest",
	},
	{
		name:   "mcp: the upgrade misses recent calls",
		breaks: "a customer whose calls are still in a sum buffer is refused",
		file:   "fsm/command_upgrade_mcp.go",
		old:    "t.foldRange(lower, upper)",
		new:    "_ = upper",
		test:   "TestAnUpgradeKeepsMCPServersOpenToTheirCallers",
		in:     "internal/test/producttest",
	},
}
