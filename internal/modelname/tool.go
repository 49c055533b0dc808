package modelname

import "strings"

// ToolPrefix begins the name under which the ledger and budgets know an MCP tool: mcp/SERVER/TOOL.
const ToolPrefix = "mcp/"

// Tool returns SERVER/TOOL of a name that stands for an MCP tool.
func Tool(name string) (tool string, ok bool) {
	tool, ok = strings.CutPrefix(name, ToolPrefix)
	return tool, ok && strings.Contains(tool, "/")
}

// ToolServer returns SERVER of SERVER/TOOL, or "" if the name has no slash.
func ToolServer(tool string) string {
	return tool[:max(0, strings.IndexByte(tool, '/'))]
}
