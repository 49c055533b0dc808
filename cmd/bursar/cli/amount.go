package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/amount"
	"github.com/bursar-dev/bursar/internal/message"
)

// Unlimited is the word that a user types in place of an amount to set no limit.
const Unlimited = change.Unlimited

// ParseAmount converts a typed amount to the metric's smallest unit: "250.00" with 9 decimals is 250000000000.
// Underscores may separate digits. ParseAmount never rounds, so too many decimals are an error.
func ParseAmount(text string, decimals int) (int64, error) {
	whole, fraction, dotted := strings.Cut(text, ".")
	if !digits(whole) || dotted && !digits(fraction) {
		return 0, message.New("%q is not an amount. Write a number without a sign, currency or commas, such as 1000.50 or 1_000.50.", text)
	}
	whole, fraction = strings.ReplaceAll(whole, "_", ""), strings.ReplaceAll(fraction, "_", "")
	if len(fraction) > decimals {
		if decimals == 0 {
			return 0, message.New("%q has decimals, but this metric takes only whole numbers.", text)
		}
		return 0, message.New("%q has %d decimals. Use at most %d.", text, len(fraction), decimals)
	}
	n, err := strconv.ParseInt(whole+fraction+strings.Repeat("0", decimals-len(fraction)), 10, 64)
	if errors.Is(err, strconv.ErrRange) || n > schema.MaxAmount {
		return 0, message.New("%q is too large. The maximum is %s.", text, FormatAmount(schema.MaxAmount, decimals))
	}
	return n, err
}

// digits reports whether the text consists of decimal digits, with single underscores allowed between digits.
func digits(text string) bool {
	afterDigit := false
	for _, c := range []byte(text) {
		switch {
		case c >= '0' && c <= '9':
			afterDigit = true
		case c == '_' && afterDigit:
			afterDigit = false
		default:
			return false
		}
	}
	return afterDigit
}

// ParseLimit parses a limit like ParseAmount, but returns nil for the word "unlimited".
func ParseLimit(text string, decimals int) (*int64, error) {
	if text == Unlimited {
		return nil, nil
	}
	n, err := ParseAmount(text, decimals)
	if err != nil {
		return nil, err
	}
	return &n, nil
}

// floatForm matches the numbers that programs write for floats: 12000.0 and 5e-05.
var floatForm = regexp.MustCompile(`^\d{1,40}(\.\d{1,40})?([eE][-+]?\d{1,2})?$`)

// PlainAmount rewrites a float from a file, such as 5e-05, as a plain decimal for ParseAmount. The value never changes.
// A number such as 12.000 is returned unchanged, because the dot may be a thousands separator.
func PlainAmount(text string, decimals int) string {
	if !floatForm.MatchString(text) || thousands.MatchString(text) {
		return text
	}
	n, _ := new(big.Rat).SetString(text) // floatForm has matched, so parsing cannot fail.
	if places, _ := n.FloatPrec(); places <= decimals || strings.ContainsAny(text, "eE") {
		return n.FloatString(places)
	}
	return text
}

// thousands matches numbers such as 12.000 and 1.250. Three decimals that end in 0 suggest that the user meant the dot
// as a thousands separator.
var thousands = regexp.MustCompile(`^[1-9]\d{0,2}\.\d\d0$`)

// WarnOfThousands warns if the dot in a limit such as 12.000 may be meant as a thousands separator. Such a limit is not
// an error, because existing scripts rely on it. The where argument names the limit's flag or line in a file.
func (s *Conn) WarnOfThousands(where, limit string, decimals int) {
	// For a metric with three decimal places, 1.250 is normal notation, so the dot is not a thousands separator.
	if decimals == 3 || !thousands.MatchString(limit) {
		return
	}
	read := strings.TrimSuffix(strings.TrimRight(limit, "0"), ".")
	fmt.Fprintf(s.Warnings, "warning: %s: %s is read as %s, because a dot marks decimals. If you meant thousands, write %[5]s. Otherwise, write %[4]s to avoid this warning.\n",
		where, limit, read, read, strings.Replace(limit, ".", "_", 1))
}

// FormatAmount formats an amount in the metric's smallest unit as a decimal that ParseAmount accepts.
func FormatAmount(n int64, decimals int) string { return amount.Decimal(n, decimals) }

// AmountArgument formats an amount for use in a command line that is suggested to the user.
func AmountArgument(n int64, decimals int) string { return FormatAmount(n, decimals) }

// FormatLimit formats a limit like FormatAmount, but formats a nil limit as "unlimited".
func FormatLimit(n *int64, decimals int) string {
	if n == nil {
		return Unlimited
	}
	return FormatAmount(*n, decimals)
}

// PriceFlag is a flag that holds a price in the account's invoice currency. An empty value means an unknown price.
type PriceFlag json.Number

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *PriceFlag) UnmarshalText(text []byte) error {
	price, ok := plan.ParsePrice(json.Number(text))
	if !ok {
		return message.New("%q is not a price. Write it without a currency and with at most %d decimals, such as 24.99.", text, plan.PriceDecimals)
	}
	*p = PriceFlag(price.Number())
	return nil
}
