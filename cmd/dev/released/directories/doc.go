// Command directories creates the data directory fixtures in this folder with released binaries.
// It needs SeaweedFS. Run it anywhere in the repository:
//
//	go run ./cmd/dev/released/directories
//
// one.tar.gz is a single broker and three.tar.gz a cluster, both from the oldest release.
// users.tar.gz is a broker with users and ACLs, and includes their passwords. policies-one.tar.gz
// and policies-three.tar.gz are at feature level 3, with users, consumer groups and every
// cleanup.policy. features-one.tar.gz and features-three.tar.gz are at feature level 9, killed
// with SIGKILL, with a compacted topic, transactions, a queue and a backup. history-three.tar.gz has
// the same at feature level 19, with a trimmed catalog, compacted registers and a demoted broker.
// deletions-three.tar.gz has it at feature level 25, with deleted, renamed and protected topics.
//
// platform-one.tar.gz has the same at feature level 15, with schemas, quotas and the objects of a
// tiered topic. consumers-three.tar.gz has all that at feature level 30, with failed and scheduled
// jobs, a share group, a streams group, a topic with one replica and a backup in format 6. Two
// clusters have not finished an upgrade from level 15: in held-one.tar.gz, the release at level 30
// has held the level, and lost-three.tar.gz lacks the directory of a broker that is still a member.
//
// Each archive has a listing of its contents, and MADE.txt records the commands that created it.
// Tests in cmd/troupe start current brokers on the archives. The command creates only missing
// archives.
//
// The brokers use otherwise unused addresses in 127.83.0.0/16, so a broker that is started on a
// fixture cannot contact an unrelated process.
package main
