// Package charttest tests the Helm chart in cmd/dev/packages/helm. It has no code of its own.
//
// The tests in render_test.go and refusals_test.go need only Helm, and are part of
// `make check-packages`. Those in cluster_test.go, update_test.go and recovery_test.go install the
// chart in a real control plane on loopback, with a stand-in for the kubelet that runs each
// container as a local process. They need root, and run with `make check-kubernetes`.
//
// Tools are found on PATH, and TROUPE_PROGRAM names the troupe binary. A test skips if one is
// missing.
package charttest
