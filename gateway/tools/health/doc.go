// Package health assesses a cluster's health from one broker's description of it.
//
// `troupe cluster status` and the broker's /cluster and /readyz all use it, so they never disagree.
//
// Invariants:
//   - A cluster is healthy exactly when its list of problems is empty. Notices do not count.
//   - Each problem names its cause and the next step, and appears once even if several brokers
//     report it.
//   - The assessment is a pure function of the broker's response.
//
// Start reading at Assess in health.go.
package health
