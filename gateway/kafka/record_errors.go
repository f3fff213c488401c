package kafka

import (
	"cmp"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions/batch"
)

type recordError = kmsg.ProduceResponseTopicPartitionErrorRecord

// recordErrors lists the records that caused a batch to be rejected, in the order of the batch.
func recordErrors(err error) (all []recordError) {
	add := func(records []int32, message string) {
		for _, i := range records {
			all = append(all, recordError{RelativeOffset: i, ErrorMessage: errorMessage(message)})
		}
	}
	// The Java producer passes this text on to the application.
	const missingKey = "a record in a compacted topic must have a key"
	if keyless := (*batch.MissingKeyError)(nil); errors.As(err, &keyless) {
		add(keyless.Records, missingKey)
	}
	if times := (*exchange.TimesError)(nil); errors.As(err, &times) {
		add(times.Records, "the timestamp is outside the range that the topic accepts")
		add(times.Keyless, missingKey)
	}
	if misplaced, ok := errors.AsType[*batch.MisplacedKeyError](err); ok {
		add([]int32{misplaced.Record}, misplaced.Error())
	}
	if schema := (*exchange.SchemaError)(nil); errors.As(err, &schema) {
		add(schema.Records, schema.Reason)
	}
	slices.SortFunc(all, func(a, b recordError) int { return cmp.Compare(a.RelativeOffset, b.RelativeOffset) })
	return all
}
