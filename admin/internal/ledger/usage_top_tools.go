package ledger

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// byTool ranks MCP tools, which the ledger has among the models.
const byTool = "tool"

// onlyTools narrows the sums of a ranking by model to tools. Its total is then that of all tools.
func (source UsageSource) onlyTools() UsageSource {
	return func(q ledger.UsageQuery) ([]ledger.UsageRow, string, error) {
		q.GroupBy = []schema.Dimension{ledger.ByModel}
		rows, next, err := source(q)
		return slices.DeleteFunc(slices.Clone(rows), func(row ledger.UsageRow) bool { return !isTool(row) }), next, err
	}
}

func isTool(row ledger.UsageRow) bool {
	_, ok := modelname.Tool(row.Model)
	return ok
}
