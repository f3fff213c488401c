package device

import (
	"errors"
	"testing"

	"golang.org/x/sys/unix"
)

func TestOnlyARefusedSyncFileRangeIsUnsupported(t *testing.T) {
	for _, c := range []struct{ first, later, want error }{
		{nil, nil, nil},
		{unix.EINTR, nil, nil},
		{unix.ENOSYS, unix.ENOSYS, errors.ErrUnsupported},
		{unix.EPERM, unix.EPERM, errors.ErrUnsupported},
		{unix.EPERM, nil, unix.EPERM},
		{unix.EUCLEAN, nil, unix.EUCLEAN},
		{unix.EIO, unix.EIO, unix.EIO},
	} {
		next := c.first
		got := syncFileRange(func(int) (err error) {
			err, next = next, c.later
			return err
		})
		if !errors.Is(got, c.want) {
			t.Errorf("%v and then %v: got %v, want %v", c.first, c.later, got, c.want)
		}
	}
}
