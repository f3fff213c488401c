// Package browsertest drives a headless Chromium for tests of web pages. A test fails if its page
// throws an exception, opens a dialog or violates its content security policy. Such tests are in
// the long tier, and are skipped on a machine without Chromium.
package browsertest
