// Package keys is the partition feature that keeps an index by key, and serves reads and appends by key.
// Package keyindex has the index itself. A partition of a topic without the setting has no state here.
//
// Every replica indexes its committed log in the background (indexer.go), a run at a time, so that it lacks at most
// one run when it becomes the leader. Only requests make it index the rest.
//
// # Requests
//
// The leader takes each request through these steps (server.go):
//
//  1. The request waits until the index has all that was committed at its arrival. Open transactions stop the
//     index, so it also waits for those.
//  2. A job looks it up as of the last whole batch in the index, its position.
//  3. An append whose condition holds at that position is proposed, unless keyindex.Recent shows its key or ID at or
//     after the position. Both happen in one turn, so nothing comes between. Otherwise it waits until the index has
//     that record, and goes back to step 2.
//  4. A read or a conflict is reported once a quorum has confirmed the leader, in a round that began after the
//     request arrived. An append needs no such round, because only the real leader can commit it. Nor does a
//     duplicate, which is committed.
//
// So a conflict always names a record that was there, and hash collisions and elections cost only time. Other
// writes never wait for a lookup or a confirmation. While appends are in progress, the leader reads the keys of all
// new batches in its turns, which for a compressed batch includes the wait for one of the broker's decompressors.
package keys
