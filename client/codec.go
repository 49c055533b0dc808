package client

import (
	"bytes"
	"encoding/json"
	"strings"
	"time"

	"github.com/vmihailenco/msgpack/v5"
)

// Encoding is the encoding of the data plane's bodies.
type Encoding int

// The encodings. Field names are the same in both.
const (
	JSON Encoding = iota
	MsgPack
)

const (
	typeJSON    = "application/json"
	typeMsgPack = "application/msgpack"
	typeProblem = "application/problem+json"
)

func (e Encoding) contentType() string {
	if e == MsgPack {
		return typeMsgPack
	}
	return typeJSON
}

// accept returns the Accept header. Problems are JSON in any case.
func (e Encoding) accept() string {
	if e == MsgPack {
		return typeMsgPack + ", " + typeProblem
	}
	return typeJSON + ", " + typeProblem
}

func (e Encoding) marshal(v any) ([]byte, error) {
	if e == JSON {
		return marshalJSON(v)
	}
	var b bytes.Buffer
	enc := msgpack.NewEncoder(&b)
	enc.SetCustomStructTag("json")
	enc.UseCompactInts(true)
	err := enc.Encode(v)
	return b.Bytes(), err
}

// unmarshal decodes a body according to its content type. It ignores unknown fields, because a
// newer server may add some.
func unmarshal(contentType string, data []byte, v any) error {
	if !strings.HasPrefix(contentType, typeMsgPack) {
		if readPlain(data, v) {
			return nil
		}
		return json.Unmarshal(data, v)
	}
	// Decoded by way of JSON, because the msgpack library does not read times from text, as the API
	// writes them. An answer is small, so this takes microseconds.
	dec := msgpack.NewDecoder(bytes.NewReader(data))
	if err := dec.Skip(); err != nil { // decoding takes the memory that a list claims, before it has seen the list
		return err
	}
	dec.Reset(bytes.NewReader(data))
	dec.UseLooseInterfaceDecoding(true)
	document, err := dec.DecodeInterface()
	if err != nil {
		return err
	}
	asJSON, err := json.Marshal(document)
	if err != nil {
		return err
	}
	return json.Unmarshal(asJSON, v)
}

// events joins encoded events into the body of an ingest. Each event is encoded once, so every
// retry has the same bytes.
func (e Encoding) events(encoded [][]byte) []byte {
	if e == MsgPack {
		var b bytes.Buffer
		enc := msgpack.NewEncoder(&b)
		// A bytes.Buffer does not fail.
		_ = enc.EncodeMapLen(1)
		_ = enc.EncodeString("events")
		_ = enc.EncodeArrayLen(len(encoded))
		b.Write(bytes.Join(encoded, nil))
		return b.Bytes()
	}
	var b bytes.Buffer
	b.WriteString(`{"events":[`)
	b.Write(bytes.Join(encoded, []byte{','}))
	b.WriteString(`]}`)
	return b.Bytes()
}

// independentChecks joins encoded checks into the body of a list in which each is decided alone. An empty id is null.
func (e Encoding) independentChecks(checks [][]byte, ids []string) []byte {
	if e == MsgPack {
		var b bytes.Buffer
		enc := msgpack.NewEncoder(&b)
		// A bytes.Buffer does not fail.
		_ = enc.EncodeMapLen(3)
		_ = enc.EncodeMulti("independent", true, "ids")
		_ = enc.EncodeArrayLen(len(ids))
		for _, id := range ids {
			if id == "" {
				_ = enc.EncodeNil()
			} else {
				_ = enc.EncodeString(id)
			}
		}
		_ = enc.EncodeString("checks")
		_ = enc.EncodeArrayLen(len(checks))
		b.Write(bytes.Join(checks, nil))
		return b.Bytes()
	}
	size := len(`{"independent":true,"ids":[],"checks":[]}`)
	for i := range checks {
		size += len(checks[i]) + len(ids[i]) + len("null,,")
	}
	w := jsonWriter{b: append(make([]byte, 0, size), '{')}
	w.flag("independent", true)
	writeList(&w, "ids", ids, func(id string) {
		if id == "" {
			w.b = append(w.b, "null"...)
		} else {
			w.string(id)
		}
	})
	writeList(&w, "checks", checks, func(check []byte) { w.b = append(w.b, check...) })
	return append(w.b, '}')
}

// eventsOverhead bounds what events adds to the size of n encoded events: the envelope, and a comma
// for each event.
func eventsOverhead(n int) int { return len(`{"events":[]}`) + n }

// msgpackEvent is Event with its time as text, because the API has RFC 3339 in both encodings.
type msgpackEvent struct {
	ID          string            `json:"id"`
	Account     string            `json:"account,omitempty"`
	Entities    []string          `json:"entities,omitempty"`
	Key         string            `json:"key,omitempty"`
	Usage       Usage             `json:"usage"`
	Model       string            `json:"model,omitempty"`
	ServiceTier string            `json:"service_tier,omitempty"`
	Basis       string            `json:"basis,omitempty"`
	Member      string            `json:"member,omitempty"`
	Subjects    Subjects          `json:"subjects,omitempty"`
	At          string            `json:"at,omitempty"`
	Reservation string            `json:"reservation,omitempty"`
	Metadata    map[string]string `json:"metadata,omitempty"`

	Conditions
	ServedModel   string        `json:"served_model,omitempty"`
	Parts         []Part        `json:"parts,omitempty"`
	CostStated    bool          `json:"cost_stated,omitempty"`
	Uncertain     []string      `json:"uncertain,omitempty"`
	ProviderUsage ProviderUsage `json:"provider_usage,omitempty"`

	RawUsage map[string]any `json:"raw_usage,omitempty"`
}

// EncodeMsgpack writes the event with its time as RFC 3339 text.
func (e Event) EncodeMsgpack(enc *msgpack.Encoder) error {
	at := ""
	if !e.At.IsZero() {
		at = e.At.Format(time.RFC3339Nano)
	}
	return enc.Encode(msgpackEvent{
		ID: e.ID, Account: e.Account, Entities: e.Entities, Key: e.Key, Usage: e.Usage, Model: e.Model, ServiceTier: e.ServiceTier, Basis: e.Basis,
		Member: e.Member, Subjects: e.Subjects, At: at, Reservation: e.Reservation, Metadata: e.Metadata,
		Conditions: e.Conditions, ServedModel: e.ServedModel, Parts: e.Parts, CostStated: e.CostStated, Uncertain: e.Uncertain, ProviderUsage: e.ProviderUsage,
		RawUsage: e.RawUsage,
	})
}
