package reference

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// unlisted are the bounds that messages name and the page leaves out, by the last part of their folder.
var unlisted = slices.Concat(
	// How much a message shows.
	strings.Fields(`deliver.maxNameRunes ops.maxSentenceChanges preview.maxLostPrices change.maxShownItems policy.maxShownModels`),
	// The range or the length of one field.
	strings.Fields(`
		bill.maxModel bill.maxWhole bill.maxNumberBytes budgets.maxRatioDigits keys.maxSearchBytes ledger.maxSplitHours
		providers.maxBytes server.maxChargeIDBytes server.maxStep enforcer.MaxOutputLimit jwt.maxRSABits
		gateway.maxResource gateway.maxModelBytes gateway.maxPriceName gateway.maxPricePrefix gateway.maxWeight
		gateway.maxFirstByteTimeMS gateway.maxFilePage gateway.maxFilesSkipped translate.maxNamespace translate.maxText
		provider.maxBatchMetadata meter.MaxRuns meter.MaxTokens client.MaxNumberBytes client.MaxPriceNames client.MaxProviderNameBytes
		schema.MaxRetentionDays schema.MaxAddressLines schema.MaxTaxNoteBytes schema.MaxNumberBytes schema.MaxNumberDigits schema.MaxDueDays
		schema.MaxMarkup schema.MaxExchangeRate fsm.MaxPurgeAfter fsm.maxPrepaidYears schema.MaxDecimals schema.MaxIdleDays
		fsm.maxShares fsm.maxStalenessMax fsm.MaxRefreshURLBytes backup.MaxTextBytes access.maxKeyDays plan.MaxPrice
		credit.MaxThreshold credit.MaxCreditPriority notice.MaxOverlap people.MaxSubjectBytes
		price.maxGaps price.maxDigits price.maxScale price.maxPrice`),
	// Between Bursar's own processes, which keep to them, or only in older cluster versions.
	strings.Fields(`
		server.maxReports server.maxReportCause server.maxReportSamples
		server.maxQueryIDs enforcer.maxHoldsBudgets checkid.MaxBytes journal.maxAccount journal.MaxHolds journal.MaxCallerBytes
		gateway.maxHolderBody gateway.maxProviders gateway.maxResponsesAtOnce gateway.maxResponseField mock.MaxOutput
		fsm.MaxBookings fsm.MaxRenewed fsm.maxToppedUp fsm.MaxSpenders fsm.maxReplayed fsm.maxBackfillLines
		access.MaxBindings access.MaxSpread`),
	// The page has them under another name.
	strings.Fields(`schema.MaxAmount enforcer.maxCallLimits provider.maxValidDepth client.MaxSubjectNameBytes client.MaxSubjectValueBytes client.MaxSubjects`),
)

var boundName = regexp.MustCompile(`^(\w{2,}\.)?[mM]ax[A-Z]\w*$`) // one letter is a variable, not a package

func TestThePageHasEveryBoundThatAMessageNames(t *testing.T) {
	known := slices.Clone(unlisted)
	for _, group := range limits {
		for _, l := range group.limits {
			known = append(known, path.Base(l.dir)+"."+l.name)
		}
	}
	source := os.DirFS("../../..")
	d := newDeclarations(source)
	for _, root := range []string{"admin", "enforcer", "fsm", "internal/jwt", "internal/modelcall"} {
		err := fs.WalkDir(source, root, func(name string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Name() == "web" {
				return fs.SkipDir
			}
			isProduct := strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go")
			if err != nil || !isProduct {
				return err
			}
			file, err := parser.ParseFile(token.NewFileSet(), "../../../"+name, nil, parser.SkipObjectResolution)
			for _, bound := range boundsInMessages(file) {
				if !strings.Contains(bound, ".") {
					if d.of(path.Dir(name))[bound] == nil { // a local name
						continue
					}
					bound = path.Base(path.Dir(name)) + "." + bound
				}
				if !slices.Contains(known, bound) {
					t.Errorf("%s names %s: give it a row in limits.go, or a reason in unlisted", name, bound)
					known = append(known, bound)
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// boundsInMessages returns the names such as maxItems and schema.MaxDepth that a file formats as numbers.
func boundsInMessages(file *ast.File) (names []string) {
	isFormat := func(e ast.Expr) bool {
		literal, ok := e.(*ast.BasicLit)
		return ok && strings.Contains(literal.Value, "%d")
	}
	ast.Inspect(file, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok || !slices.ContainsFunc(call.Args, isFormat) {
			return true
		}
		for _, argument := range call.Args {
			if scaled, ok := argument.(*ast.BinaryExpr); ok {
				argument = scaled.X
			}
			if name := types.ExprString(argument); boundName.MatchString(name) {
				names = append(names, name)
			}
		}
		return true
	})
	return names
}
