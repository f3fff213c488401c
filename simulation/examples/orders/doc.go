// Package orders is the order service of the tutorial in docs/guides/TESTING.md, after its bug was fixed.
package orders
