package simulation

// firstKafka is the client number of the first Kafka client, after those of the native clients.
const firstKafka = 20

// startKafka starts the Kafka producers and consumers. They use the same partitions as the native
// clients.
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

// lastKafkaReader returns an additional consumer for the final read.
func (w *World) lastKafkaReader() *Consumer {
	return w.newKafkaConsumer(firstKafka + w.options.KafkaConsumers)
}
