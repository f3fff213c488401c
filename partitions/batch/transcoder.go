package batch

import (
	"encoding/binary"
	"fmt"
)

// Transcoder changes the codec of batches. The zero value is ready to use. It is not safe for
// concurrent use. While it works it holds a batch's records twice: decompressed, and in the new
// codec.
type Transcoder struct {
	decompressor Decompressor
	compressor   Compressor
}

// Transcode returns a new batch with the records of b, which has passed Validate, compressed as
// given. Only the length, the codec and the checksum change in the header: producer, epoch and
// sequence stay, so a retry is still recognised. It returns ErrTooLarge, wrapped, if the records
// exceed limits.Decompressed. The caller checks the size of the result.
func (t *Transcoder) Transcode(b []byte, to Compression, limits Limits) ([]byte, error) {
	h, err := ParseHeader(b)
	if err != nil {
		return nil, err
	}
	records, err := t.decompressor.records(h, b, limits.Decompressed)
	if err != nil {
		return nil, err
	}
	var out []byte
	if to.Codec == None {
		out = append(append(make([]byte, 0, HeaderSize+len(records)), b[:HeaderSize]...), records...)
	} else {
		out = append(make([]byte, 0, HeaderSize+len(records)/4), b[:HeaderSize]...)
		if out, err = t.compressor.compressLevel(out, to, records); err != nil {
			return nil, fmt.Errorf("recompress from %v: %w", h.Codec(), err)
		}
	}
	binary.BigEndian.PutUint32(out[atLength:], uint32(len(out)-atTerm))
	binary.BigEndian.PutUint16(out[atAttributes:], uint16(h.Attributes&^attributeCodec|int16(to.Codec)))
	binary.BigEndian.PutUint32(out[atCRC:], checksum(out))
	return out, nil
}
