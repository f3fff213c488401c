package workload

import (
	"fmt"
	"math/rand/v2"
)

// valueCount values are generated in advance and reused. Together they are far larger than lz4's
// 64 KiB window, so the reuse does not help compression.
const valueCount = 4096

// newValues returns random values of the given size, or access log lines if size is 0. Every call
// returns the same values.
func newValues(size int) [][]byte {
	source := rand.NewChaCha8([32]byte{})
	random := rand.New(source)
	values := make([][]byte, valueCount)
	for i := range values {
		if size == 0 {
			values[i] = logLine(random, i)
			continue
		}
		values[i] = make([]byte, size)
		_, _ = source.Read(values[i]) // never fails
	}
	return values
}

// logLine returns a line in the combined log format of web servers.
func logLine(r *rand.Rand, i int) []byte {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	return fmt.Appendf(nil, `10.%d.%d.%d - - [14/Mar/2026:09:%02d:%02d +0000] "%s /%s/%d HTTP/1.1" %s %d "-" "%s"`,
		r.IntN(4), r.IntN(256), r.IntN(256), i/6000, i/100%60, pick("GET", "GET", "GET", "POST"),
		pick("api/v1/orders", "api/v1/users", "products", "static/images", "search"), r.IntN(100_000),
		pick("200", "200", "200", "200", "304", "404"), r.IntN(50_000),
		pick("Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0",
			"Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X) Mobile/15E148", "curl/8.5.0", "okhttp/4.12.0"))
}
