package unpack

import (
	"bytes"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// Msgpack is msgpack.Unmarshal for bytes that may be damaged.
func Msgpack(b []byte, into any) error {
	if err := CheckLengths(b); err != nil {
		return err
	}
	return msgpack.Unmarshal(b, into)
}

// CheckLengths returns an error if a list or a map in b claims more than b has. The
// decoder takes the memory for either at once, so five wrong bytes would end the process.
func CheckLengths(b []byte) error {
	if bytes.IndexByte(b, msgpcode.Array32) < 0 && bytes.IndexByte(b, msgpcode.Map32) < 0 {
		return nil
	}
	d := msgpack.GetDecoder()
	defer msgpack.PutDecoder(d)
	r := bytes.NewReader(b)
	for d.Reset(r); r.Len() > 0; {
		if err := d.Skip(); err != nil {
			return err
		}
	}
	return nil
}
