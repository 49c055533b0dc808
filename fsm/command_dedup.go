package fsm

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// memorySize is how many commands are remembered. A proposal whose outcome is unknown is repeated
// within seconds, and this many commands are minutes of administration.
const memorySize = 4096

// memory remembers the outcomes of the latest commands that have an id, so that a command that is
// proposed twice takes effect once. It is a ring: the command with sequence q is in slot q modulo
// memorySize.
type memory struct {
	next uint64 // sequence of the next command
	ring []string
	byID map[string]*remembered
}

// remembered is a stored outcome. It has no grants, because only Reconcile returns them, and
// Reconcile has no id. Replicas agree only on a refusal's code, the names of its fields and its
// numbers. Its words are each replica's own, so they may change between programs.
type remembered struct {
	Seq     uint64              `msgpack:"s"`
	ID      string              `msgpack:"id"`
	Index   uint64              `msgpack:"i"`
	Code    schema.Code         `msgpack:"c,omitempty"` // empty: accepted
	Message string              `msgpack:"m,omitempty"`
	Fields  []schema.FieldError `msgpack:"f,omitempty"`
	Numbers []number            `msgpack:"n,omitempty"` // ascending by name, because the order of a map differs between replicas
}

type number struct {
	Name  string `msgpack:"n"`
	Value int64  `msgpack:"v"`
}

func newMemory() memory {
	return memory{ring: make([]string, memorySize), byID: map[string]*remembered{}}
}

// add stores r in place of the oldest command.
func (m *memory) add(r *remembered) {
	slot := r.Seq % memorySize
	if m.ring[slot] != "" {
		delete(m.byID, m.ring[slot])
	}
	m.ring[slot] = r.ID
	m.byID[r.ID] = r
	m.next = max(m.next, r.Seq+1)
}

// outcome returns the answer that the command got.
func (r *remembered) outcome() Outcome {
	o := Outcome{Index: r.Index}
	if r.Code == "" {
		return o
	}
	o.Err = &schema.Error{Code: r.Code, Message: r.Message, Fields: r.Fields}
	for _, n := range r.Numbers {
		if o.Err.Numbers == nil {
			o.Err.Numbers = map[string]int64{}
		}
		o.Err.Numbers[n.Name] = n.Value
	}
	return o
}

// OutcomeOf returns the outcome of the command with an ID, if that command is among the latest.
func (v *View) OutcomeOf(commandID string) (_ Outcome, isRemembered bool) {
	r := v.s.memory.byID[commandID]
	if r == nil {
		return Outcome{}, false
	}
	return r.outcome(), true
}

// learn remembers the outcome of the entry's command, if the command has an id and is not a repeat.
func (t *txn) learn(o Outcome) {
	m := &t.s.memory
	switch t.cmd.Body.(type) {
	case ApplyDefaults, RenewCredits: // harmless to repeat, and a flood of them would push all others out
		return
	}
	if _, harmless := t.cmd.Body.(PurgeAccount); harmless { // for the same reason
		return
	}
	if t.cmd.ID == "" || m.byID[t.cmd.ID] != nil {
		return
	}
	r := &remembered{Seq: m.next, ID: t.cmd.ID, Index: o.Index}
	if o.Err != nil {
		refusal := o.Err
		if t.old(replay.RefusalWordsAreSummed) {
			refusal = refusal.InFormerWords()
		}
		r.Code = refusal.Code
		r.Message = refusal.Message
		for _, f := range refusal.Fields {
			r.Fields = append(r.Fields, schema.FieldError{Field: f.Field, Message: f.Message})
		}
		for name, v := range o.Err.Numbers {
			r.Numbers = append(r.Numbers, number{name, v})
		}
		slices.SortFunc(r.Numbers, func(a, b number) int { return cmp.Compare(a.Name, b.Name) })
	}
	m.add(r)
	key := schema.CommandOutcomeKey(uint16(r.Seq % memorySize))
	if t.old(replay.RefusalWordsAreSummed) || o.Err == nil {
		t.put(key, r)
		return
	}
	stored, err := schema.EncodeValue(r)
	t.fail(err)
	summed, err := schema.EncodeValue(r.withoutWords())
	t.fail(err)
	t.fail(t.writeBuffer.batch.Set(key, stored, nil))
	t.sum.write(opPut, key, summed)
}

func (r remembered) withoutWords() *remembered {
	r.Message, r.Fields = "", slices.Clone(r.Fields)
	for i := range r.Fields {
		r.Fields[i].Message = ""
	}
	return &r
}
