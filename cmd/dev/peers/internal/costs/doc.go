// Package costs times common requests about one small topic on a broker
// with 100 partitions and on one with 10,000, and fails if a request takes twice as long on the larger.
package costs
