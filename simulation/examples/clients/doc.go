// Package clients shows how to connect franz-go, Sarama, kafka-go, Watermill and Troupe's own client to the
// simulator, and tests both group protocols, a queue and a compacted topic with them. Package bugs
// has an example with transactions.
package clients
