package batch

import (
	"cmp"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// Compression is a codec with a compression level.
type Compression struct {
	Codec Codec
	// Level is on Kafka's scale for the codec, or 0 for its default: gzip 1 to 9 or -1, lz4 1 to 17,
	// zstd up to 22. It is mapped to the nearest level that the Go library has. Snappy has no levels.
	Level int
}

// Compressor caches the codecs' writers, so that they are created once and builders can share them.
// The zero value is ready to use. It is not safe for concurrent use.
type Compressor struct {
	gzip     [gzip.BestCompression + 1]*gzip.Writer       // by level; 0 is the default
	zstd     [zstd.SpeedBestCompression + 1]*zstd.Encoder // by level
	lz4      *lz4.Writer
	lz4Level lz4.CompressionLevel // the current level of lz4
}

// compress appends the compressed form of src to dst. For an unknown codec, the error wraps
// ErrCodec.
func (c *Compressor) compress(dst []byte, codec Codec, src []byte) ([]byte, error) {
	return c.compressLevel(dst, Compression{Codec: codec}, src)
}

// compressLevel is compress at a chosen level.
func (c *Compressor) compressLevel(dst []byte, to Compression, src []byte) ([]byte, error) {
	sink := appender(dst)
	switch to.Codec {
	case Gzip:
		level := min(max(to.Level, 0), gzip.BestCompression)
		if c.gzip[level] == nil {
			var err error
			if c.gzip[level], err = gzip.NewWriterLevel(nil, cmp.Or(level, gzip.DefaultCompression)); err != nil {
				return dst, fmt.Errorf("gzip: %w", err)
			}
		}
		c.gzip[level].Reset(&sink)
		return writeAll(c.gzip[level], &sink, src)
	case Snappy:
		from, maxLen := len(dst), snappy.MaxEncodedLen(len(src))
		if maxLen < 0 {
			return dst, fmt.Errorf("snappy: %d bytes: %w", len(src), ErrTooLarge)
		}
		if cap(dst)-from < maxLen {
			dst = append(make([]byte, 0, from+maxLen), dst...)
		}
		n := len(snappy.Encode(dst[from:from+maxLen], src))
		return dst[:from+n], nil
	case LZ4:
		if level := lz4Level(to.Level); c.lz4 == nil || level != c.lz4Level {
			w := lz4.NewWriter(nil)
			// Kafka also uses 64 KiB. The default would allocate 4 MiB in both writer and reader.
			err := w.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false), lz4.CompressionLevelOption(level))
			if err != nil {
				return dst, fmt.Errorf("lz4: %w", err)
			}
			c.lz4, c.lz4Level = w, level
		}
		c.lz4.Reset(&sink)
		return writeAll(c.lz4, &sink, src)
	case Zstd:
		level := zstd.SpeedDefault
		if to.Level != 0 {
			// An encoder above SpeedBestCompression takes up to 100 MB.
			level = min(zstd.EncoderLevelFromZstd(to.Level), zstd.SpeedBestCompression)
		}
		if c.zstd[level] == nil {
			var err error
			c.zstd[level], err = zstd.NewWriter(nil, zstd.WithEncoderLevel(level), zstd.WithEncoderConcurrency(1),
				zstd.WithEncoderCRC(false), zstd.WithWindowSize(1<<20))
			if err != nil {
				return dst, fmt.Errorf("zstd: %w", err)
			}
		}
		return c.zstd[level].EncodeAll(src, dst), nil
	}
	return dst, fmt.Errorf("%v: %w", to.Codec, ErrCodec)
}

// lz4Level converts one of Kafka's levels. Its default, 9, selects the fast compressor, and every
// other level the thorough one.
func lz4Level(level int) lz4.CompressionLevel {
	const kafkaDefault = 9
	if level <= 0 || level == kafkaDefault {
		return lz4.Fast
	}
	return lz4.Level1 << (min(level, 9) - 1)
}

func writeAll(w io.WriteCloser, sink *appender, src []byte) ([]byte, error) {
	if _, err := w.Write(src); err != nil {
		return *sink, fmt.Errorf("compress: %w", err)
	}
	if err := w.Close(); err != nil {
		return *sink, fmt.Errorf("compress: %w", err)
	}
	return *sink, nil
}

// appender is an io.Writer that appends to a slice.
type appender []byte

// Write appends p; it does not fail.
func (a *appender) Write(p []byte) (int, error) {
	*a = append(*a, p...)
	return len(p), nil
}
