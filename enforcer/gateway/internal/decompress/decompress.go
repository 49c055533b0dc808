package decompress

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
)

const (
	maxZstdWindow = 8 << 20 // bytes of memory that a body may ask for
	onePassBytes  = 1 << 20 // a larger body is decompressed twice: first only to measure it
)

// Decoder opens a compressed body of at most limit bytes.
type Decoder func(compressed []byte, limit int64) (io.ReadCloser, error)

// Decoders has the values of Content-Encoding that can be read.
var Decoders = map[string]Decoder{
	"gzip": func(compressed []byte, _ int64) (io.ReadCloser, error) {
		return gzip.NewReader(bytes.NewReader(compressed))
	},
	"zstd": func(compressed []byte, limit int64) (io.ReadCloser, error) {
		z, err := zstd.NewReader(bytes.NewReader(compressed), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(uint64(limit)), zstd.WithDecoderMaxWindow(maxZstdWindow))
		if err != nil {
			return nil, err
		}
		return z.IOReadCloser(), nil
	},
}

// Body replaces a compressed body that l.ReadAll has returned by its content. A body that is too large takes
// no memory for its content. Errors: bodies.ErrFull, bodies.ErrTooLarge, the decoder's.
func Body(l *bodies.Lease, open Decoder, compressed []byte, limit int64) (body []byte, err error) {
	defer l.Shrink(int64(cap(compressed)))
	var frame zstd.Header
	if frame.Decode(compressed) == nil {
		window := int64(min(max(frame.WindowSize, frame.FrameContentSize), maxZstdWindow))
		if err := l.Grow(window); err != nil {
			return nil, err
		}
		defer l.Shrink(window)
	}
	body, size, err := content(l, open, compressed, -1, limit)
	if err == nil && size > int64(len(body)) && size <= limit {
		l.Shrink(int64(cap(body)))
		body, _, err = content(l, open, compressed, size, limit)
	}
	if errors.Is(err, zstd.ErrDecoderSizeExceeded) || size > limit {
		return nil, bodies.ErrTooLarge
	}
	return body, err
}

// content returns the content and its size, or limit+1. Unless that is known, it keeps only the first onePassBytes.
func content(l *bodies.Lease, open Decoder, compressed []byte, known, limit int64) (body []byte, size int64, err error) {
	from, err := open(compressed, limit)
	if err != nil {
		return nil, 0, err
	}
	defer from.Close()
	kept := max(known, onePassBytes)
	if body, err = l.ReadAll(io.LimitReader(from, kept), known, kept); err != nil {
		return nil, 0, err
	}
	rest, err := io.Copy(io.Discard, io.LimitReader(from, limit+1-int64(len(body))))
	return body, int64(len(body)) + rest, err
}
