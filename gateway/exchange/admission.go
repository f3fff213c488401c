package exchange

import (
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Admission applies a topic's settings and the gateway's limits to the batches of a request, in the
// same way on both ports.
type Admission struct {
	Limits batch.Limits
	Now    id.Timestamp

	topic  partitions.Settings
	shared *Shared
}

// Admission returns the checks for batches that are produced to a topic now. The caller sets Limits.Partition
// for each batch.
func (s *Shared) Admission(limits *Limits, topic partitions.Settings, now id.Timestamp) Admission {
	a := Admission{Limits: limits.Batches(topic.MaxBatchBytes), Now: now, topic: topic, shared: s}
	a.Limits.RequireKey, a.Limits.Placement = topic.RequireKey, topic.Keys
	return a
}

// Check validates a client's batch, which it may change: see batch.Decompressor.Admit. With
// fixNewest it corrects the largest timestamp in the header, as Kafka does, instead of rejecting
// the batch.
func (a *Admission) Check(b []byte, fixNewest bool) (batch.Header, error) {
	if len(b) > a.Limits.Bytes {
		return batch.Header{}, a.TooLarge(fmt.Sprintf("batch is %d bytes", len(b)))
	}
	header, err := a.shared.Inflate.Admit(b, a.Limits)
	if err != nil {
		if keyless := (*batch.MissingKeyError)(nil); errors.As(err, &keyless) {
			return header, a.rejectKeyless(b, keyless)
		}
		newest := (*batch.NewestError)(nil)
		if !fixNewest || !errors.As(err, &newest) {
			return header, err
		}
		batch.StampNewest(b, newest.Newest)
		if header, err = batch.ParseHeader(b); err != nil {
			return header, err
		}
	}
	if limit := a.topic.MaxRecordBytes; limit > 0 && limit < a.Limits.Decompressed && header.Codec() != batch.None {
		if err := a.checkRecordSizes(b); err != nil {
			return header, err
		}
	}
	return header, a.CheckTimes(b, header.MaxTimestamp)
}

// rejectKeyless returns the error for a batch with records that have no key. As in Kafka, invalid
// timestamps in its other records take precedence.
func (a *Admission) rejectKeyless(b []byte, keyless *batch.MissingKeyError) error {
	if times := (*TimesError)(nil); errors.As(a.CheckTimes(b, keyless.Newest), &times) {
		times.Keyless = keyless.Records
		return times
	}
	return keyless
}

func (a *Admission) checkRecordSizes(b []byte) (err error) {
	a.shared.Inflate.With(func(d *batch.Decompressor) {
		err = d.CheckRecordSizes(b, a.Limits.Decompressed, a.topic.MaxRecordBytes)
	})
	return err
}

// TooLarge returns the error for something above Limits.Bytes. It names the limit that applies.
func (a *Admission) TooLarge(what string) error {
	limit := "the broker's gateway.batch_bytes"
	switch a.Limits.Bytes {
	case batch.MaxBytes:
		limit = "Troupe's maximum batch size"
	case a.topic.MaxBatchBytes:
		limit = "the topic's max.message.bytes"
	}
	return fmt.Errorf("%s, which exceeds the limit of %d bytes (%s): %w", what, a.Limits.Bytes, limit,
		batch.ErrTooLarge)
}
