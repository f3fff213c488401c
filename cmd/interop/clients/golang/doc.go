// Command golang drives Sarama or franz-go for the interoperability suite. Its first argument is
// the library, "sarama" or "franz-go", or "share-worker" for franz-go's share consumer.
// cmd/interop/doc.go describes the other arguments and the protocol.
package main
