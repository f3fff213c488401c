// Command directories makes the data directories beside it with released programs: run it anywhere in the repository as
//
//	go run ./cmd/released/directories
//
// one.tar.gz is a broker alone, three.tar.gz a cluster of three, both of the oldest release; users.tar.gz is a broker that has users
// and rules, with their passwords beside it. policies-one.tar.gz and policies-three.tar.gz are of feature level 3, with users, consumer
// groups and every kind of cleanup.policy. features-one.tar.gz and features-three.tar.gz are of the last release, killed with SIGKILL, with
// a compacted topic, transactions, a queue and a backup.
//
// Each has an account of all that users have there. MADE.txt tells how they came to
// be, command by command. Tests in cmd/troupe start today's brokers on them. Only what is missing is made: the others stay as they are.
//
// The brokers had addresses of 127.83.0.0/16, where nobody else listens: whoever starts them elsewhere meets no stranger.
package main
