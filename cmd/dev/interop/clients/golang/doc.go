// Command golang drives the Go libraries for the interoperability suite. Its first argument is
// "sarama", "franz-go" or "kafka-go", or "share-worker" for franz-go's share consumer.
// cmd/dev/interop/doc.go describes the other arguments and the protocol.
package main
