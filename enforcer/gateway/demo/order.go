package demo

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// How an answer ended.
const (
	endStop   = "stop"
	endLength = "length"
	endCut    = "cut"    // the connection broke
	endFail   = "fail"   // an error
	endHangup = "hangup" // the client left
)

// order is what an answer does. Tokens below zero: none.
type order struct {
	in, cached, out, reason int64
	ttft                    time.Duration
	rate                    float64 // tokens a second; 0: at once
	cut, fail               int64
	status, times           int
	nousage                 bool
}

var orderPattern = regexp.MustCompile(`\[\[demo ([^\]]*)\]\]`)

// readOrder returns what the request orders, or the usual.
func (x *exchange) readOrder() (order, error) {
	o := order{in: 3 + tokens(x.body), out: int64(len(words)), cut: -1, fail: -1}
	if !x.p.opts.Orders {
		o.rate = 50 // so that a stream can be seen
		return o, nil
	}
	all := orderPattern.FindAllStringSubmatch(string(x.raw), -1)
	if all == nil {
		return o, nil
	}
	for word := range strings.FieldsSeq(all[len(all)-1][1]) {
		if err := o.set(strings.Cut(word, "=")); err != nil {
			return o, fmt.Errorf("%w: %s", errOrder, word)
		}
	}
	return o, nil
}

// tokens counts what a part of a request says: four bytes of text are one.
func tokens(v any) (n int64) {
	switch v := v.(type) {
	case string:
		n = int64(len(v)+3) / 4
	case []any:
		for _, e := range v {
			n += 3 + tokens(e)
		}
	case map[string]any:
		for name, e := range v {
			if name != "model" && name != "role" && name != "type" {
				n += tokens(e)
			}
		}
	}
	return n
}

func (o *order) set(name, value string, _ bool) (err error) {
	numbers := map[string]*int64{"in": &o.in, "cached": &o.cached, "out": &o.out, "reason": &o.reason, "cut": &o.cut, "fail": &o.fail}
	switch {
	case numbers[name] != nil:
		*numbers[name], err = strconv.ParseInt(value, 10, 64)
	case name == "status":
		o.status, err = strconv.Atoi(value)
	case name == "times":
		o.times, err = strconv.Atoi(value)
	case name == "ttft":
		o.ttft, err = time.ParseDuration(value)
	case name == "rate":
		o.rate, err = strconv.ParseFloat(value, 64)
	case name == "nousage":
		o.nousage = true
	default:
		err = errOrder
	}
	return err
}

// words are what the demo model says, over and over. Each is one token, with the space before it.
var words = strings.Fields("This answer comes from a demo model on your own machine and what it cost is in the ledger now")

// make makes an answer of at most most tokens, bills each as it is made, and hands on pieces of one to three. When the
// client leaves, it stops or makes the rest for nobody, as the provider is set.
func (x *exchange) make(most int64, emit func(piece string) error) (end string) {
	o := x.order
	start, left := time.Now().Add(o.ttft), false
	total := min(o.reason+o.out, most)
	if !x.wait(start, &left) {
		return endHangup
	}
	for made, size := int64(0), int64(1); ; size = size%3 + 1 {
		switch made {
		case o.cut:
			return endCut
		case o.fail:
			return endFail
		case total:
			return ending(left, total < o.reason+o.out)
		}
		n := min(size, total-made)
		for _, stop := range []int64{o.cut, o.fail, o.reason} {
			if stop > made {
				n = min(n, stop-made)
			}
		}
		if o.rate > 0 && !x.wait(start.Add(time.Duration(float64(made+n)/o.rate*float64(time.Second))), &left) {
			return endHangup
		}
		u := Usage{Output: n}
		if made < o.reason {
			u.Reasoning = n
		}
		x.bill(u)
		if made >= o.reason && !left {
			left = emit(say(made-o.reason, n)) != nil
		}
		made += n
	}
}

func ending(left, short bool) string {
	switch {
	case left:
		return endHangup
	case short:
		return endLength
	}
	return endStop
}

// say returns n words from the from-th on.
func say(from, n int64) string {
	var b strings.Builder
	for i := range n {
		if from+i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(words[(from+i)%int64(len(words))])
	}
	return b.String()
}

// wait waits until then. It reports false if the answer is to stop because its client has left.
func (x *exchange) wait(until time.Time, left *bool) bool {
	if !*left {
		select {
		case <-x.r.Context().Done():
			*left = true
		case <-time.After(time.Until(until)):
			return true
		}
	}
	time.Sleep(time.Until(until))
	return x.p.opts.Finish
}

// whole makes an answer that comes in one piece; without ok it has been refused or the connection broken.
func (x *exchange) whole(most int64) (text, end string, ok bool) {
	var b strings.Builder
	end = x.make(most, func(piece string) error { b.WriteString(piece); return nil })
	switch end {
	case endCut, endHangup:
		x.hang(end)
	case endFail:
		x.refuse(http.StatusInternalServerError, "server_error", "The server had an error while processing your request.")
		return "", end, false
	}
	x.done(end, !x.order.nousage)
	return b.String(), end, true
}
