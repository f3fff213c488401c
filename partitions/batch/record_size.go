package batch

import "fmt"

// CheckRecordSizes returns ErrMalformed, wrapped, if a record of a compressed batch is longer than
// maxRecord after decompression, not counting its length field. The batch has passed Validate.
func (d *Decompressor) CheckRecordSizes(b []byte, maxDecompressed, maxRecord int) error {
	h, err := ParseHeader(b)
	if err != nil || h.Codec() == None {
		return err
	}
	body, err := d.records(h, b, maxDecompressed)
	if err != nil {
		return err
	}
	for i := range h.Records {
		n, rest, ok := readLength(body)
		switch {
		case !ok || n < 0 || n > len(rest):
			return fmt.Errorf("record %d of %d is malformed: %w", i, h.Records, ErrMalformed)
		case n > maxRecord:
			return fmt.Errorf("record %d of %d decompresses to %d bytes, which exceeds "+
				"max.decompressed.message.bytes (%d): %w",
				i, h.Records, n, maxRecord, ErrMalformed)
		}
		body = rest[n:]
	}
	return nil
}

// records returns the decompressed records of a batch. They are valid until the next call of d.
func (d *Decompressor) records(h Header, b []byte, maxDecompressed int) ([]byte, error) {
	body := b[HeaderSize:h.Size()]
	if h.Codec() == None {
		return body, nil
	}
	body, err := d.inflate(h.Codec(), body, maxDecompressed)
	return body, err
}
