package bill

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// A spreadsheet keeps an amount's currency in the cell's number format, and not in its value.

// cellCurrency stands between a cell's value and the code of the currency in its format.
const cellCurrency = "¤"

// unknownCurrency is ISO 4217's code for none. It stands for a symbol that is not known here.
const unknownCurrency = "XXX"

var (
	// localeSymbol matches a format's currency and the locale that it is of, as in [$€-407], [$CHF] or [$$-en-CA].
	localeSymbol = regexp.MustCompile(`\[\$([^\]-]+)(?:-([^\]]*))?\]`)
	// notShown matches colors, conditions, and the characters that only pad a cell. It stops at a second bracket,
	// or each bracket that is not closed would be read to the end.
	notShown = regexp.MustCompile(`\[[^\[\]]*\]|[_*].`)
	isoCode  = regexp.MustCompile(`^[A-Z]{3}$`)

	// byLocale has the currencies that share a symbol, by the symbol and Windows' id or the name of the locale.
	byLocale = map[string]string{
		"$1009": "CAD", "$c0c": "CAD", "$c09": "AUD", "$1409": "NZD", "$80a": "MXN", "$4809": "SGD", "$1004": "SGD", "$3c09": "HKD",
		"$en-ca": "CAD", "$fr-ca": "CAD", "$en-au": "AUD", "$en-nz": "NZD", "$es-mx": "MXN", "$en-sg": "SGD",
		"$2c0a": "ARS", "$340a": "CLP", "$240a": "COP",
		"¥804": "CNY", "¥zh-cn": "CNY", "kr41d": "SEK", "kr414": "NOK", "kr814": "NOK", "kr.406": "DKK", "kr406": "DKK",
	}
	// otherSymbols are those that only formats have.
	otherSymbols = map[string]string{"$": "USD", "US$": "USD", "zł": "PLN", "Kč": "CZK", "Ft": "HUF", "Fr.": "CHF", "￥": "JPY", "kr": unknownCurrency, "kr.": unknownCurrency}
)

// currencyOf returns the currency other than USD that a number format shows, or "".
func currencyOf(format string) (currency string) {
	if m := localeSymbol.FindStringSubmatch(format); m != nil {
		symbol, locale := m[1], strings.TrimLeft(strings.ToLower(m[2]), "0")
		if currency = cmp.Or(byLocale[symbol+locale], symbols[symbol], otherSymbols[symbol], symbol); !isoCode.MatchString(currency) {
			currency = unknownCurrency
		}
	} else {
		positive, _, _ := strings.Cut(notShown.ReplaceAllString(format, ""), ";")
		shown := strings.NewReplacer(`\`, "", `"`, "").Replace(positive)
		currency, _ = foreignIn(shown)
		if currency = cmp.Or(currency, otherSymbols[strings.Trim(shown, "#0,.?-() ")]); currency == "" && strings.ContainsFunc(shown, isForeignSymbol) {
			currency = unknownCurrency
		}
	}
	return strings.TrimPrefix(currency, "USD")
}

func isForeignSymbol(r rune) bool { return r != '$' && unicode.Is(unicode.Sc, r) }

// readStyles notes the currency of each style that has one.
func (w *workbook) readStyles(name string) error {
	part, err := w.open(name, maxStyleBytes)
	if err != nil {
		return err
	}
	var formats []string // of the cells' styles, in order
	byFormat := map[string]string{}
	for count, codeBytes := 0, 0; ; {
		var style struct {
			Format string `xml:"numFmtId,attr"`
			Code   string `xml:"formatCode,attr"`
		}
		err := part.next(&style, "numFmt", "xf")
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		switch part.parent().name {
		case "numFmts":
			byFormat[style.Format] = currencyOf(style.Code)
		case "cellXfs":
			formats = append(formats, style.Format)
		default: // a named or a conditional style
			continue
		}
		count++
		codeBytes += len(style.Code)
		if count > maxStyles || codeBytes > maxRecord {
			return fmt.Errorf("it has more than %d styles, or %d bytes of number formats", maxStyles, maxRecord)
		}
	}
	w.currencies = map[string]string{}
	for i, format := range formats {
		if currency := byFormat[format]; currency != "" {
			w.currencies[strconv.Itoa(i)] = currency
		}
	}
	return nil
}
