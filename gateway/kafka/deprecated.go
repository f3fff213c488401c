package kafka

// Language is the former name of Protocol.
//
// Deprecated: Use Protocol.
type Language = Protocol
