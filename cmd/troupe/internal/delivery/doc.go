// Package delivery compares the records that were acknowledged with those that were read.
package delivery
