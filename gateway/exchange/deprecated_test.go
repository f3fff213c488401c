package exchange

import (
	"errors"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
)

func TestDeprecatedCheckTimes(t *testing.T) {
	builder := batch.NewBuilder(batch.None)
	builder.Append(5000, nil, []byte("a"), nil)
	b, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	limits := Limits{}.WithDefaults()
	for ahead, refused := range map[int64]bool{0: false, 3999: true, 4000: false} {
		err := NewDecompressors(1).CheckTimes(b, 5000, 1000, partitions.Settings{MostAhead: ahead}, limits.Batches(1<<20))
		if times := (*TimesError)(nil); errors.As(err, &times) != refused {
			t.Errorf("MostAhead %d: got %v", ahead, err)
		}
	}
}
