package main

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// deviceFileName is the only file in the FUSE file system.
const deviceFileName = "disk"

// deviceFile presents a device as a file that bypasses the page cache.
type deviceFile struct {
	fs.Inode
	device   *device
	bytes    int64
	released chan struct{} // receives a value when the loop device has closed the file
}

// serve starts to serve the file on a descriptor of /dev/fuse that is already mounted.
func (f *deviceFile) serve(descriptor int) error {
	root, unchanging := new(fs.Inode), time.Hour
	_, err := fs.Mount(fmt.Sprintf("/dev/fd/%d", descriptor), root, &fs.Options{
		AttrTimeout: &unchanging,
		MountOptions: fuse.MountOptions{
			MaxWrite: 1 << 20, MaxBackground: 128, DisableXAttrs: true, DisableSplice: true,
			ExtraCapabilities: fuse.CAP_ASYNC_DIO,
		},
		OnAdd: func(ctx context.Context) {
			root.AddChild(deviceFileName, root.NewPersistentInode(ctx, f, fs.StableAttr{}), false)
		},
	})
	return err
}

// Open implements fs.NodeOpener.
func (f *deviceFile) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	// The library calls Release only for a handle that is not nil.
	return new(int), fuse.FOPEN_DIRECT_IO | fuse.FOPEN_PARALLEL_DIRECT_WRITES, 0
}

// Release implements fs.NodeReleaser.
func (f *deviceFile) Release(context.Context, fs.FileHandle) syscall.Errno {
	select {
	case f.released <- struct{}{}:
	default:
	}
	return 0
}

// Getattr implements fs.NodeGetattrer.
func (f *deviceFile) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Size = 0o600, uint64(f.bytes)
	return 0
}

// Read implements fs.NodeReader.
func (f *deviceFile) Read(_ context.Context, _ fs.FileHandle, b []byte, at int64) (fuse.ReadResult, syscall.Errno) {
	if err := f.device.read(b, at); err != nil {
		return nil, syscall.EIO
	}
	return fuse.ReadResultData(b), 0
}

// Write implements fs.NodeWriter.
func (f *deviceFile) Write(_ context.Context, _ fs.FileHandle, b []byte, at int64) (uint32, syscall.Errno) {
	if err := f.device.write(b, at); err != nil {
		return 0, fs.ToErrno(err)
	}
	return uint32(len(b)), 0
}

// Fsync implements fs.NodeFsyncer. The loop device turns each flush into an fsync.
func (f *deviceFile) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	return fs.ToErrno(f.device.flush())
}
