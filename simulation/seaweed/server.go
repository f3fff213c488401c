package seaweed

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Bucket is the name of a Server's bucket.
const Bucket = "troupe-test"

// The keys for programs under test. They may read, write and list, but not create buckets.
const (
	AccessKey = "troupe-test-access-key"
	SecretKey = "troupe-test-secret-key"
)

const (
	adminAccessKey = "troupe-test-admin"
	adminSecretKey = "troupe-test-admin-secret"

	identities = `{"identities": [
  {"name": "admin", "credentials": [{"accessKey": "` + adminAccessKey + `", "secretKey": "` + adminSecretKey + `"}],
   "actions": ["Admin"]},
  {"name": "test", "credentials": [{"accessKey": "` + AccessKey + `", "secretKey": "` + SecretKey + `"}],
   "actions": ["Read", "Write", "List"]}]}`

	startTimeout = 3 * time.Minute
	// maxStarts allows for another process that takes a chosen port before the server does.
	maxStarts = 3
	// The ports lie below the ephemeral range and below those of the tests' brokers, so nothing takes
	// one while the server is down.
	firstPort, portCount = 10_000, 2000
)

// services each have an HTTP port and a gRPC port.
var services = [...]string{"s3", "master", "volume", "filer"}

// ErrNotInstalled means that SeaweedFS is not installed.
var ErrNotInstalled = errors.New(
	"needs SeaweedFS: put its weed program in PATH (conda-forge has the package seaweedfs)")

// Server is a SeaweedFS process. Kill, Restart, Pause and Resume must not be called concurrently.
type Server struct {
	directory string
	ports     [2 * len(services)]string
	http      *http.Client

	process *os.Process
	running context.Context // ends when process has exited
}

// Start runs a server with one empty bucket, which holds up to 100 GB. Its data and its log go into
// a directory, which is created if necessary. SeaweedFS may hold writes back during its first 15 s.
// The caller must call Kill.
func Start(ctx context.Context, directory string) (*Server, error) {
	if _, err := exec.LookPath("weed"); err != nil {
		return nil, ErrNotInstalled
	}
	s := &Server{directory: directory, http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}}}
	for n := 1; ; n++ {
		err := errors.Join(os.RemoveAll(s.Data()), os.MkdirAll(s.Data(), 0o755), s.choosePorts(),
			os.WriteFile(filepath.Join(s.Data(), "keys.json"), []byte(identities), 0o600))
		if err != nil {
			return nil, err
		}
		if err = s.Restart(ctx); err == nil {
			return s, nil
		}
		if n == maxStarts || ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) {
			return nil, err
		}
	}
}

// Data returns the directory of the server's data.
func (s *Server) Data() string { return filepath.Join(s.directory, "seaweedfs") }

// Address returns the host and port of the S3 API.
func (s *Server) Address() string { return "127.0.0.1:" + s.ports[0] }

// Environment returns the variables with which a program uses the server at an address, whatever
// else its environment says about AWS or proxies.
func Environment(address string) []string {
	return []string{
		"AWS_ENDPOINT_URL=http://" + address, "AWS_ENDPOINT_URL_S3=http://" + address, "AWS_REGION=" + Region,
		"AWS_ACCESS_KEY_ID=" + AccessKey, "AWS_SECRET_ACCESS_KEY=" + SecretKey, "AWS_SESSION_TOKEN=", "AWS_PROFILE=",
		"AWS_CONFIG_FILE=" + os.DevNull, "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull, "NO_PROXY=*",
	}
}

func (s *Server) choosePorts() error {
	for i, tries := 0, 0; i < len(s.ports); tries++ {
		s.ports[i] = strconv.Itoa(firstPort + rand.IntN(portCount))
		l, err := net.Listen("tcp", "127.0.0.1:"+s.ports[i])
		if err == nil {
			defer l.Close() // held until the end, so that all are distinct
			i++
		} else if tries > portCount {
			return fmt.Errorf("too few free ports for SeaweedFS: %w", err)
		}
	}
	return nil
}

// Restart starts a server that was killed, and waits until it stores objects, which takes 15 s.
func (s *Server) Restart(ctx context.Context) error {
	// Without -ip, the server listens on every interface. With telemetry, it contacts its makers.
	arguments := []string{"-logtostderr", "server", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
		"-dir=.", "-s3", "-s3.config=keys.json", "-s3.ip.bind=127.0.0.1", "-s3.port.iceberg=0",
		"-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock", "-master.peers=none",
		"-master.volumeSizeLimitMB=1024", "-volume.max=100", "-volume.minFreeSpace=16MiB"}
	for i, service := range services {
		arguments = append(arguments, "-"+service+".port="+s.ports[2*i], "-"+service+".port.grpc="+s.ports[2*i+1])
	}
	log, err := os.OpenFile(s.Data()+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close() // the process has its own descriptor
	command := exec.Command("weed", arguments...)
	if command.Dir, err = filepath.Abs(s.Data()); err != nil {
		return err
	}
	command.Env = []string{"HOME=" + command.Dir, "TMPDIR=" + command.Dir}
	command.Stdout, command.Stderr, command.SysProcAttr = log, log, childAttributes()
	if err := command.Start(); err != nil {
		return err
	}
	running, exited := context.WithCancel(context.Background())
	go func() {
		_ = command.Wait() // an early exit shows in the log
		exited()
	}()
	s.process, s.running = command.Process, running
	if err := s.awaitReady(ctx); err != nil {
		s.Kill()
		text, _ := os.ReadFile(log.Name())
		return fmt.Errorf("start SeaweedFS: %w; its log ends with:\n%s", err, text[max(0, len(text)-4000):])
	}
	return nil
}

// awaitReady waits until the server has the bucket and can store an object in it.
func (s *Server) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	defer context.AfterFunc(s.running, cancel)()
	poll := time.NewTicker(100 * time.Millisecond)
	defer poll.Stop()
	for {
		_ = s.send(ctx, http.MethodPut, "", "") // an earlier round may have created the bucket
		err := s.send(ctx, http.MethodPut, "/ready", "x")
		if err == nil {
			return s.send(ctx, http.MethodDelete, "/ready", "")
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return fmt.Errorf("%w, after %v", ctx.Err(), err)
		}
	}
}

// AwaitWrites waits until a new server no longer holds writes back.
func (s *Server) AwaitWrites(ctx context.Context) error {
	if err := s.send(ctx, http.MethodPut, "/ready", strings.Repeat("x", 1<<20)); err != nil {
		return err
	}
	return s.send(ctx, http.MethodDelete, "/ready", "")
}

// Kill sends SIGKILL, and waits for the process to exit.
func (s *Server) Kill() {
	_ = s.process.Kill() // it may have exited
	<-s.running.Done()
	s.http.CloseIdleConnections()
	for i, service := range services { // the server creates these in /tmp, whatever TMPDIR says
		os.Remove("/tmp/seaweedfs-" + service + "-grpc-" + s.ports[2*i+1] + ".sock")
	}
}

// PID returns the ID of the current process.
func (s *Server) PID() int { return s.process.Pid }

// Pause suspends the process. The kernel still accepts its connections.
func (s *Server) Pause() { _ = s.process.Signal(syscall.SIGSTOP) }

// Resume undoes Pause.
func (s *Server) Resume() { _ = s.process.Signal(syscall.SIGCONT) }
