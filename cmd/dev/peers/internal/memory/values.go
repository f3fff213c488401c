package memory

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"sync"
)

const (
	largeBytes    = 20_000_000 // near the largest batch that a broker of 256 MiB accepts
	maxBatchBytes = 21_000_000
)

// Each value is built once, when a load needs it. All clients share it, and none may change it.
var (
	shortValue  = func() []byte { return []byte("x") }
	randomValue = sync.OnceValue(func() []byte {
		value := make([]byte, largeBytes)
		rand.Read(value)
		return value
	})
	zeroValue     = sync.OnceValue(func() []byte { return make([]byte, largeBytes) }) // six times as large in JSON
	packableValue = func() []byte { return zeroValue()[:8_000_000] }
	smallJob      = sync.OnceValue(func() []byte { return bytes.Repeat([]byte("x"), 1000) })
	largeJob      = func() []byte { return randomValue()[:500_000] }

	shortLines  = sync.OnceValue(func() []byte { return bytes.Repeat([]byte("x\n"), 250_000) })
	largeBody   = func() []byte { return randomValue()[:12_000_000] }
	packedLines = sync.OnceValue(func() []byte { // 8 MB once unpacked
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, _ = w.Write(bytes.Repeat(append(bytes.Repeat([]byte("x"), 999), '\n'), 8000)) // a buffer cannot fail
		_ = w.Close()
		return packed.Bytes()
	})
)
