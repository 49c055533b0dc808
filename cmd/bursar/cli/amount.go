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

// Unlimited is how a person writes that there is no limit.
const Unlimited = change.Unlimited

// ParseAmount reads an amount as a person writes it, and returns it in the capability's smallest
// unit: "250.00" with 9 decimals is 250000000000. Underscores may stand between digits. It never
// rounds: more decimals than the capability has are an error.
func ParseAmount(s string, decimals int) (int64, error) {
	whole, fraction, dotted := strings.Cut(s, ".")
	if !digits(whole) || dotted && !digits(fraction) {
		return 0, message.New("%q is not an amount. Write a number without a sign, currency or commas, such as 1000.50 or 1_000.50.", s)
	}
	whole, fraction = strings.ReplaceAll(whole, "_", ""), strings.ReplaceAll(fraction, "_", "")
	if len(fraction) > decimals {
		if decimals == 0 {
			return 0, message.New("%q has decimals, but this metric takes only whole numbers.", s)
		}
		return 0, message.New("%q has %d decimals. Use at most %d.", s, len(fraction), decimals)
	}
	n, err := strconv.ParseInt(whole+fraction+strings.Repeat("0", decimals-len(fraction)), 10, 64)
	if errors.Is(err, strconv.ErrRange) || n > schema.MaxAmount {
		return 0, message.New("%q is too large. The maximum is %s.", s, FormatAmount(schema.MaxAmount, decimals))
	}
	return n, err
}

// floatForm matches the numbers that programs write for floats: 12000.0 and 5e-05.
var floatForm = regexp.MustCompile(`^\d{1,40}(\.\d{1,40})?([eE][-+]?\d{1,2})?$`)

// PlainAmount respells a number of a file for ParseAmount, if that changes no digit of its value. 12.000 stays as it
// is, because its point may separate thousands.
func PlainAmount(s string, decimals int) string {
	if !floatForm.MatchString(s) || thousands.MatchString(s) {
		return s
	}
	n, _ := new(big.Rat).SetString(s) // it has that form
	if places, _ := n.FloatPrec(); places <= decimals || strings.ContainsAny(s, "eE") {
		return n.FloatString(places)
	}
	return s
}

// ParseLimit is ParseAmount, but returns nil for "unlimited".
func ParseLimit(s string, decimals int) (*int64, error) {
	if s == Unlimited {
		return nil, nil
	}
	n, err := ParseAmount(s, decimals)
	if err != nil {
		return nil, err
	}
	return &n, nil
}

// thousands matches 12.000 and 1.250, which are thousands in much of the world. As a decimal, the last zero
// would be needless.
var thousands = regexp.MustCompile(`^[1-9]\d{0,2}\.\d\d0$`)

// WarnOfThousands warns of a limit whose point may separate thousands. It is no error, because scripts have
// such limits. where is the limit's line or flag.
func (s *Conn) WarnOfThousands(where, limit string, decimals int) {
	if decimals == 3 || !thousands.MatchString(limit) { // with three decimals, this is the usual spelling
		return
	}
	read := strings.TrimSuffix(strings.TrimRight(limit, "0"), ".")
	fmt.Fprintf(s.Warnings, "warning: %s: %s is read as %s, because a dot marks decimals. If you meant thousands, write %[5]s. Otherwise, write %[4]s to avoid this warning.\n",
		where, limit, read, read, strings.Replace(limit, ".", "_", 1))
}

// digits reports whether s is decimal digits, with single underscores only between them.
func digits(s string) bool {
	afterDigit := false
	for _, c := range []byte(s) {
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

// FormatAmount writes an amount as ParseAmount reads it.
func FormatAmount(n int64, decimals int) string { return amount.Decimal(n, decimals) }

// AmountArgument writes an amount for a command that is suggested to the user.
func AmountArgument(n int64, decimals int) string { return FormatAmount(n, decimals) }

// FormatLimit is FormatAmount, but writes nil as "unlimited".
func FormatLimit(n *int64, decimals int) string {
	if n == nil {
		return Unlimited
	}
	return FormatAmount(*n, decimals)
}

// PriceFlag is an amount of the invoice currency. Empty: it is not known.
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
