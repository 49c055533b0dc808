package decompress

import (
	"bytes"
	"compress/gzip"
	"errors"
	"runtime"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
)

// counted returns what a pool counts for a lease of so many bytes.
func counted(bytes int64) int64 {
	pool := &bodies.Pool{Bytes: 1 << 30}
	pool.Lease("acme", 0).Grow(bytes)
	return pool.Used()
}

func compress(encoding string, content []byte) []byte {
	var out bytes.Buffer
	if encoding == "zstd" {
		z, _ := zstd.NewWriter(&out, zstd.WithWindowSize(1<<20), zstd.WithEncoderConcurrency(1))
		z.Write(content)
		z.Close()
	} else {
		z, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed)
		z.Write(content)
		z.Close()
	}
	return out.Bytes()
}

func TestACompressedBodyTakesMemoryOnlyIfItFits(t *testing.T) {
	const limit = 24 << 20
	for encoding, decoder := range Decoders {
		for _, size := range []int{0, 100, onePassBytes, onePassBytes + 1, limit, limit + 1} {
			content, pool := bytes.Repeat([]byte{'x'}, size), &bodies.Pool{Bytes: 4 * limit}
			lease := pool.Lease("acme", 0)
			compressed, _ := lease.ReadAll(bytes.NewReader(compress(encoding, content)), -1, limit)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			body, err := Body(lease, decoder, compressed, limit)
			runtime.ReadMemStats(&after)
			if allocated := after.TotalAlloc - before.TotalAlloc; size > limit && (!errors.Is(err, bodies.ErrTooLarge) || allocated > limit/2) {
				t.Errorf("%s of %d bytes: %v after allocating %d", encoding, size, err, allocated)
			}
			if size <= limit && (err != nil || !bytes.Equal(body, content) || pool.Used() != counted(int64(cap(body)))) {
				t.Errorf("%s of %d bytes: %d bytes, %d counted, %v", encoding, size, len(body), pool.Used(), err)
			}
		}
	}
}
