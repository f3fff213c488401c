// Command golang drives Sarama or franz-go for the interoperability suite. Its first argument is
// the library, "sarama" or "franz-go"; cmd/interop/doc.go describes the others and the protocol.
package main
