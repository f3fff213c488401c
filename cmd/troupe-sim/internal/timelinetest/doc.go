// Package timelinetest tests the HTML timeline of troupe-sim in a browser. It has no code of its
// own. The tests are here because package timeline cannot import simulation/browsertest.
package timelinetest
