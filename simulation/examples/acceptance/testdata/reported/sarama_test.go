package reported

import (
	"net"
	"testing"

	"github.com/IBM/sarama"
	"github.com/rcrowley/go-metrics"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

func init() { metrics.UseNilMetrics = true }

type dialer struct{ *simtest.Process }

func (d dialer) Dial(network, address string) (net.Conn, error) {
	return d.Process.Dial(d.Context(), network, address)
}

func config(p *simtest.Process) *sarama.Config {
	c := sarama.NewConfig()
	c.Version, c.Producer.RequiredAcks = sarama.V2_1_0_0, sarama.WaitForAll
	c.Net.Proxy.Enable, c.Net.Proxy.Dialer = true, dialer{p}
	return c
}

// produce sends a burst of events for each order, all with one key, and logs those that fail.
func produce(t *testing.T, burst byte, configure func(*sarama.Config)) {
	simtest.Run(t, "brokers 3\ntopic orders", func(s *simtest.Sim) error {
		s.Go("shop", func(p *simtest.Process) {
			c := config(p)
			configure(c)
			producer := fixture.Must(sarama.NewAsyncProducer(p.Brokers(), c))
			go func() {
				defer producer.AsyncClose()
				fixture.Place(p, func(order []byte) {
					for i := range burst {
						value := sarama.StringEncoder(append(order, 'a'+i))
						producer.Input() <- &sarama.ProducerMessage{Topic: "orders", Key: sarama.StringEncoder("k"), Value: value}
					}
				})
			}()
			for err := range producer.Errors() {
				p.Logf("%v", err)
			}
		})
		s.Faults(fixture.Length / 2)
		s.Sleep(fixture.Length)
		return nil
	})
}

func idempotent(c *sarama.Config) { c.Producer.Idempotent, c.Net.MaxOpenRequests = true, 1 }

func TestDefaults(t *testing.T) { produce(t, 3, func(*sarama.Config) {}) }

func TestIdempotent(t *testing.T) { produce(t, 1, idempotent) }

func TestIdempotentBursts(t *testing.T) { produce(t, 5, idempotent) }

func TestIdempotentRetries(t *testing.T) {
	produce(t, 1, func(c *sarama.Config) { idempotent(c); c.Producer.Retry.Max = 1000 })
}

func TestOneRequestInFlight(t *testing.T) {
	produce(t, 5, func(c *sarama.Config) {
		c.Net.MaxOpenRequests, c.Producer.Retry.Max, c.Producer.Flush.MaxMessages = 1, 1000, 2
	})
}
