// Package tier lets a test choose its size and its tier.
//
// The short tier, `make test`, passes -short and must finish within three minutes on two cores. The
// long tier, `make test-long`, runs every test at full size. `make race` runs tests of both tiers,
// at reduced sizes.
package tier
