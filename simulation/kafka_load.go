package simulation

// firstKafka numbers the clients that speak Kafka's protocol, behind all others.
const firstKafka = 20

// startKafka begins what speaks Kafka's protocol under load: producers beside those of the gateway's own, on the same partitions, and readers.
func (w *World) startKafka() {
	draw := w.streams.Named("kafka")
	for i := range w.options.KafkaProducers {
		kind := producingIdempotent
		if chance(draw, 30) {
			kind = []producing{producingOnce, producingRepeats, producingLeader}[draw.IntN(3)]
		}
		p := newProducer(w, firstKafka+i, kind)
		p.client.speakKafka()
		w.producers = append(w.producers, p)
		p.Start()
	}
	if w.options.UncommittedBytes > 0 {
		w.startPipeliner()
	}
	for i := range w.options.KafkaConsumers {
		w.newKafkaConsumer(firstKafka + i).Start()
	}
}

func (w *World) newKafkaConsumer(number int) *Consumer {
	c := newConsumer(w, number)
	c.client.speakKafka()
	return c
}

// lastKafkaReader is one more, for when all is at rest.
func (w *World) lastKafkaReader() *Consumer {
	return w.newKafkaConsumer(firstKafka + w.options.KafkaConsumers)
}
