package reported

import (
	"testing"

	"github.com/IBM/sarama"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

// TestTransactions writes each order in a transaction, and aborts that after an error.
func TestTransactions(t *testing.T) {
	simtest.Run(t, "brokers 3\ntopic orders", func(s *simtest.Sim) error {
		s.Go("shop", func(p *simtest.Process) {
			c := config(p)
			idempotent(c)
			c.Version, c.Producer.Transaction.ID = sarama.V2_6_0_0, "shop"
			c.Producer.Return.Successes, c.Producer.Retry.Max, c.Metadata.Retry.Max = true, 1, 0
			var producer sarama.SyncProducer
			fixture.Retry(p, func() (err error) {
				producer, err = sarama.NewSyncProducer(p.Brokers(), c)
				return err
			})
			defer producer.Close()
			fixture.Place(p, func(order []byte) {
				err := producer.BeginTxn()
				if err == nil {
					_, _, err = producer.SendMessage(&sarama.ProducerMessage{Topic: "orders", Value: sarama.ByteEncoder(order)})
				}
				if err != nil || producer.CommitTxn() != nil {
					p.Logf("%v; abort: %v", err, producer.AbortTxn())
				}
			})
		})
		s.Faults(fixture.Length / 2)
		s.Sleep(fixture.Length)
		return nil
	})
}
