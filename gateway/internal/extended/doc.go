// Package extended declares what the gateway needs from a broker beyond the released interfaces of
// package exchange, which cannot grow.
package extended
