package api

import (
	"reflect"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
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

// The values of the parameter period.
const (
	PeriodCurrent  = "current"
	PeriodPrevious = "previous"
)

// PeriodRange returns an entity's current or previous billing period, or that calendar month if it has none.
func PeriodRange(v *fsm.View, account, entity, which string, now int64) report.EntityRange {
	p, found := v.BillingPeriod(account, entity, now)
	if !found {
		p.Customer = entity
		p.Start, p.End = schema.BucketMonth.Period(v.Zone(account), now)
		p.PreviousStart, p.PreviousEnd = schema.BucketMonth.Period(v.Zone(account), p.Start-1)
	}
	if which == PeriodPrevious {
		p.Start, p.End = p.PreviousStart, p.PreviousEnd
	}
	return report.EntityRange{Entity: entity, Within: p.Customer, From: p.Start, To: p.End}
}

// WirePeriod converts the result of PeriodRange for the wire.
func WirePeriod(v *fsm.View, account string, r report.EntityRange) *client.UsagePeriod {
	x := &client.UsagePeriod{Start: Moment(r.From), End: Moment(r.To)}
	if p, found := v.BillingPeriod(account, r.Entity, Now()); found {
		x.Customer, x.OfPlan, x.Cadence = p.Customer, p.OfPlan, new(wire.Cadence(p.Cadence))
	}
	return x
}
