// Package health judges a cluster by what one broker tells of it. `troupe cluster status` and the broker's /cluster and /readyz share
// this judgement, so that they never disagree.
//
// What holds:
//   - A cluster is healthy exactly when its list of problems is empty. Notices do not count.
//   - Each problem names its cause and the next step, and stands there once, however many brokers complain of it.
//   - It is a pure function of the broker's answer.
//
// Start reading at Assess in health.go.
package health
