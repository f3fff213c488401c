package troupetest

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// reservePort returns a free loopback address. Until release is called, the kernel assigns its port
// to no other listener or connection, even while nothing listens on it.
//
// The reservation is a bound socket that never listens, so connections to a stopped broker are still
// refused. With SO_REUSEADDR on both, Linux lets a listener bind the same address.
func reservePort() (address string, release func() error, err error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return "", nil, err
	}
	socket := os.NewFile(uintptr(fd), "reserved port")
	bindErr := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}})
	reuseErr := syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
	bound, err := syscall.Getsockname(fd)
	if err := errors.Join(bindErr, reuseErr, err); err != nil {
		return "", nil, errors.Join(err, socket.Close())
	}
	return fmt.Sprintf("127.0.0.1:%d", bound.(*syscall.SockaddrInet4).Port), socket.Close, nil
}
