package bill

import (
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
)

// Decimals has Options.Decimal by the names that the command line and the API have for it.
var Decimals = map[string]byte{"point": '.', "comma": ','}

var (
	bareNumber = strings.NewReplacer("US$", "", "USD", "", "usd", "", "$", "", "\u2212", "-", "\u00a0", " ", "\u202f", " ", "\u2009", " ", "’", " ", "'", " ")
	// grouped matches digits in thousands, or in lakhs as in India.
	grouped = regexp.MustCompile(`^[1-9]\d{0,2}([., ]\d{2,3})*[., ]\d{3}$`)
	// foreign matches another currency in an amount or in the name of a column.
	foreign = regexp.MustCompile(`[€£¥₹₩₪₺₽]|\b(?:R|A|AU|C|CA|S|HK|NZ|MX)\$|(?i:(?:^|[^a-z])(EUR|GBP|JPY|CHF|CAD|AUD|NZD|INR|CNY|KRW|BRL|MXN|SEK|NOK|DKK|PLN|CZK|SGD|HKD|ILS|ZAR)(?:$|[^a-z]))`)
	symbols = map[string]string{"€": "EUR", "£": "GBP", "¥": "JPY", "₹": "INR", "₩": "KRW", "₪": "ILS", "₺": "TRY", "₽": "RUB",
		"R$": "BRL", "A$": "AUD", "AU$": "AUD", "C$": "CAD", "CA$": "CAD", "S$": "SGD", "HK$": "HKD", "NZ$": "NZD", "MX$": "MXN"}
)

// foreignIn returns the currency other than USD that s names, and s without it.
func foreignIn(s string) (currency, rest string) {
	if value, code, ok := strings.Cut(s, cellCurrency); ok && isoCode.MatchString(code) {
		return code, value
	}
	at := foreign.FindStringSubmatchIndex(s)
	switch {
	case at == nil:
		return "", s
	case at[2] >= 0:
		return strings.ToUpper(s[at[2]:at[3]]), s[:at[2]] + s[at[3]:]
	}
	return symbols[s[at[0]:at[1]]], s[:at[0]] + s[at[1]:]
}

// number is an amount as a spreadsheet shows it, such as "($1,234.50)" or "1.234,5 €".
type number struct {
	sign, digits, exponent string // digits has the separators
	currency               string // if it names another than USD
}

func splitNumber(s string) (n number) {
	if strings.Trim(s, "0123456789.,-") != "" {
		n.currency, s = foreignIn(s)
		s = strings.TrimSpace(bareNumber.Replace(s))
	}
	switch {
	case s == "-": // zero, in the accounting format
		s = "0"
	case strings.HasPrefix(s, "(") && strings.HasSuffix(s, ")"):
		n.sign, s = "-", s[1:len(s)-1]
	case strings.HasPrefix(s, "-"), strings.HasPrefix(s, "+"):
		n.sign, s = s[:1], s[1:]
	case strings.HasSuffix(s, "-"):
		n.sign, s = "-", s[:len(s)-1]
	}
	if i := strings.IndexAny(s, "eE"); i >= 0 {
		s, n.exponent = s[:i], s[i:]
	}
	n.digits = strings.TrimSpace(s)
	return n
}

// with returns the number for ParseAmount, if mark can be its decimal separator.
func (n number) with(mark byte) (plain string, ok bool) {
	whole, fraction, _ := strings.Cut(n.digits, string(mark))
	if strings.ContainsAny(whole, "., ") && n.exponent == "" && grouped.MatchString(whole) {
		whole = strings.NewReplacer(".", "", ",", "", " ", "").Replace(whole)
	}
	return n.sign + whole + "." + fraction + n.exponent, whole+fraction != "" && strings.Trim(whole+fraction, "0123456789") == ""
}

// shows returns the decimal separator that the number proves, or 0.
func (n number) shows() byte {
	_, point := n.with('.')
	_, comma := n.with(',')
	switch {
	case point == comma || n.exponent == cellExponent:
		return 0
	case point:
		return '.'
	}
	return ','
}

// notation is a file's decimal separator, once a flag or a number has settled it.
type notation struct {
	mark byte
	// usual: commas stand between the fields, so a lone point in a cost is a decimal point, and a
	// lone comma in a count separates thousands, unless another number says otherwise.
	usual bool
}

func (t *notation) learn(n number) {
	if t.mark == 0 {
		t.mark = n.shows()
	}
}

// plain returns a number for ParseAmount. counted says that its column has whole numbers.
func (t *notation) plain(n number, counted bool) (string, error) {
	t.learn(n)
	asPoint, point := n.with('.')
	if point && t.mark == '.' {
		return asPoint, nil
	}
	asComma, comma := n.with(',')
	switch {
	case !point && !comma:
		return "", errNumber
	case n.exponent == cellExponent && point, point && asPoint == asComma:
		return asPoint, nil
	case comma && t.mark == ',':
		return asComma, nil
	case t.mark != 0:
		return "", message.New("This number does not use %q as its decimal separator. Correct the number, or change the decimal separator setting to match the file.", t.mark)
	case t.usual && counted == strings.Contains(n.digits, ","):
		t.mark = '.'
		return asPoint, nil
	}
	return "", message.New("This number can be read in two ways, because a point or comma can mark either decimals or thousands. Set the decimal separator to point or comma, whichever the file uses.")
}

// Rate is what one unit of a currency is worth in USD.
type Rate struct {
	Currency string
	USD      Amount
}

// ParseRates reads rates such as "EUR=1.08".
func ParseRates(texts []string) (rates []Rate, _ error) {
	for _, s := range texts {
		currency, text, _ := strings.Cut(strings.ToUpper(s), "=")
		usd, err := ParseAmount(text, 0)
		switch {
		case err != nil || usd.Sign() <= 0 || len(currency) != 3 || currency == "USD":
			return nil, message.New("%q is not an exchange rate. Write the currency and its value in USD, such as EUR=1.08.", s)
		case slices.ContainsFunc(rates, func(r Rate) bool { return r.Currency == currency }):
			return nil, message.New("The currency %s has two exchange rates. Keep only one.", currency)
		}
		rates = append(rates, Rate{currency, usd})
	}
	return rates, nil
}
