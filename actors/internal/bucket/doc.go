// Package bucket decides whether a broker may change the bucket of tiered storage, and does the work on
// the bucket as a whole.
//
// [Access] is the result, which partitions check before each upload and delete. A [Controller] runs in the
// catalog actor: keeper.go confirms the cluster's claim, site.go handles a broker that has moved,
// change.go replaces or takes over the bucket, and purge.go removes the objects of deleted topics.
package bucket
