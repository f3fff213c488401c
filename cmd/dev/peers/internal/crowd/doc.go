// Package crowd measures how thousands of Kafka clients connect to one broker at the same moment,
// and again after its restart. It needs Linux, where all of 127.0.0.0/8 is loopback, and an open file
// limit of twice the connections.
package crowd
