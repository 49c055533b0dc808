package input

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// maxRespellings bounds how often one value is decoded again.
const maxRespellings = 256

var (
	decimal = regexp.MustCompile(`^[-+]?[0-9]{1,40}(\.[0-9]{0,40})?([eE][-+]?[0-9]{1,2})?$`)
	// thousands is twelve thousand in much of Europe, and twelve elsewhere.
	thousands = regexp.MustCompile(`^[-+]?[1-9][0-9]{0,2}\.[0-9]{3}$`)
)

// Whole returns the plain digits of a whole number such as 0100, 1200.0 or 1e3. It refuses a
// fraction, and 12.000.
func Whole(s string) (digits string, ok bool) {
	if !decimal.MatchString(s) || thousands.MatchString(s) {
		return "", false
	}
	n, ok := new(big.Rat).SetString(s)
	if !ok || !n.IsInt() {
		return "", false
	}
	return n.Num().String(), true
}

// IsInteger reports whether t is one of Go's integer types.
func IsInteger(t reflect.Type) bool { return t.Kind() >= reflect.Int && t.Kind() <= reflect.Uint64 }

// JSON decodes all of text into v, and refuses unknown fields. As data frames and databases write
// them, a whole number may be 1200.0 and a time may have a space in place of its T.
func JSON(text []byte, v any) error {
	for tries := 0; ; tries++ {
		d := json.NewDecoder(bytes.NewReader(text))
		d.DisallowUnknownFields()
		err := d.Decode(v)
		if errors.Is(err, io.EOF) {
			return ErrEmpty
		}
		if err == nil {
			if _, err := d.Token(); !errors.Is(err, io.EOF) {
				return errors.New("there is more data after the JSON object: remove it")
			}
			return refuseNulls(text, reflect.TypeOf(v))
		}
		if tries == maxRespellings {
			return Explain(err)
		}
		if text, err = respell(text, err); err != nil {
			return err
		}
	}
}

// respell rewrites the value that err is about, or explains err.
func respell(text []byte, err error) ([]byte, error) {
	var kind *json.UnmarshalTypeError
	var when *time.ParseError
	switch {
	case errors.As(err, &kind) && IsInteger(kind.Type) && strings.HasPrefix(kind.Value, "number "):
		text = bytes.TrimLeft(text, " \t\r\n") // the offset counts from the value's first byte
		number, end := strings.TrimPrefix(kind.Value, "number "), min(int(kind.Offset), len(text))
		before, found := bytes.CutSuffix(text[:end], []byte(number))
		if digits, ok := Whole(number); ok && found && digits != number {
			return slices.Concat(before, []byte(digits), text[end:]), nil
		}
		return nil, fmt.Errorf("%s: %.40s must be a whole number in range, without a point", kind.Field, number)
	case kind != nil && IsInteger(kind.Type):
		return nil, fmt.Errorf("%s: must be a whole number without quotes, not a JSON %s", kind.Field, kind.Value)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return nil, errors.New("the JSON ends too early: it is cut off, or one record is spread over several lines")
	case errors.As(err, &when):
		old := []byte(strconv.Quote(when.Value))
		if usual, ok := rfc3339(when.Value); ok && usual != when.Value && bytes.Count(text, old) == 1 {
			return bytes.Replace(text, old, []byte(strconv.Quote(usual)), 1), nil
		}
		return nil, fmt.Errorf("%.40q is not a time with its zone, such as 2026-01-31T12:00:00Z", when.Value)
	}
	return nil, Explain(err)
}

// rfc3339 respells a time that has a zone, as databases write it.
func rfc3339(s string) (string, bool) {
	s = strings.Replace(strings.Replace(s, " UTC", "Z", 1), " ", "T", 1)
	for _, zone := range []string{"Z07:00", "Z0700", "Z07"} {
		if t, err := time.Parse("2006-01-02T15:04:05"+zone, s); err == nil {
			return t.Format(time.RFC3339Nano), true
		}
	}
	return "", false
}
