package api

import (
	"reflect"
	"time"
)

// RFC 3339 has four digits for the year, and responses are in UTC. But 9999-12-31T23:59:59-05:00, which a program west of
// Greenwich sends for "never", is in the year 10000 there. So every time is brought within those years, both ways: earlier
// releases have stored such times, and one of them would fail its whole list.
var (
	firstTime = time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC)
	lastTime  = time.Date(9999, 12, 31, 23, 59, 59, 999e6, time.UTC)
)

func boundTime(t time.Time) time.Time {
	switch {
	case t.Before(firstTime):
		return firstTime
	case t.After(lastTime):
		return lastTime
	}
	return t
}

// Moment converts a time for the wire: UTC, to the millisecond.
func Moment(ms int64) time.Time { return boundTime(time.UnixMilli(ms).UTC()) }

// MomentOrNull is Moment with zero as null.
func MomentOrNull(ms int64) *time.Time {
	if ms == 0 {
		return nil
	}
	return new(Moment(ms))
}

// boundTimes bounds each time in the input that v points to.
func boundTimes(v reflect.Value) {
	switch v = reflect.Indirect(v); {
	case !v.IsValid():
	case v.Type() == reflect.TypeFor[time.Time]() && v.CanSet():
		v.Set(reflect.ValueOf(boundTime(v.Interface().(time.Time))))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			boundTimes(v.Field(i))
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
		for i := range v.Len() {
			boundTimes(v.Index(i))
		}
	}
}
