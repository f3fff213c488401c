// Command volume puts a real XFS or ext4 on an emulated block device, for tests and benchmarks. The
// device has latency, limits on IOPS and bandwidth, and optionally a write cache that a power cut
// empties. Its content is in memory. It needs Linux 5.8, root, FUSE and a loop device.
//
//	volume [flags] DIR
//
// The file system is mounted on DIR in a private mount namespace. Other processes reach it through
// the path in the first line of output. The command then reads one request per line until its input
// ends, and responds to each with a line of JSON:
//
//	status     only respond
//	slow       allow 100 IOPS and 2 MB/s, with 100 ms of latency
//	stall      block all I/O
//	hold       block flushes, so that writes stay in the cache
//	noflush    ignore flushes, as if no program called fsync
//	fail N     fail the next N writes; each may still change some of its blocks
//	ok         end all of the above
//	writeback  like ok, and start to write back half of the files, as the kernel may at any time
//	cut P      cut the power: each cached write of a block survives with a chance of P percent
//	remount    unmount, restore the power, and mount; no file may be open
//
// The layers are a file system, a loop device, a file served through FUSE, and the type device.
//
// There are two processes. The first serves FUSE. Its child, the mounter, owns the namespace and
// makes every system call that can wait for the device. A single process would deadlock in the
// kernel if it was killed, because its exit would unmount the file system and wait for its own
// responses. However the first process ends, the mounter follows, and the kernel releases the
// mounts, the loop device and the memory.
//
// This is a separate module, so that the broker does not depend on the FUSE library.
package main
