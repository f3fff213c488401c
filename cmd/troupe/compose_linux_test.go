package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.yaml.in/yaml/v3"

	"troupe/cmd/troupe/local"
	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

// composeService is the part of a Compose service that determines how its broker runs.
type composeService struct {
	Command     []string
	Environment map[string]string
	Ports       []string // HOST:PORT:CONTAINER_PORT
	Healthcheck struct{ Test []string }

	process *exec.Cmd // once it has started
}

// checkHealth runs the service's health check in its container.
func (s *composeService) checkHealth() error {
	test := s.Healthcheck.Test
	if len(test) < 2 || test[0] != "CMD" || test[1] != "troupe" {
		return fmt.Errorf("the image cannot run %q", test)
	}
	enter := []string{"--net", "--mount", "--wd", fmt.Sprint("--target=", s.process.Process.Pid), os.Args[0]}
	command := exec.Command("nsenter", append(enter, test[2:]...)...)
	command.Env = s.process.Env
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, output)
	}
	return nil
}

// TestComposeFile runs each service of the packaged Compose file in its own network namespace, on a
// bridge, with its ports forwarded from loopback. Clients then use both sets of addresses.
func TestComposeFile(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testenv.Need(t, "ip", "nsenter")
	if !ownNetwork(t) {
		return
	}
	var compose struct{ Services map[string]*composeService }
	text, err := os.ReadFile("../dev/packages/system/compose.yaml")
	if err == nil {
		err = yaml.Unmarshal(text, &compose)
	}
	if err != nil {
		t.Fatal(err)
	}
	if output, err := exec.Command("ip", "link", "add", "bridge0", "up", "type", "bridge").CombinedOutput(); err != nil {
		testenv.Unsupported(t, "cannot create a bridge: %v: %s", err, output)
	}
	runIP(t, "address add 10.0.0.254/24 dev bridge0")
	addresses, hosts := map[string]string{}, "127.0.0.1 localhost\n"
	for name := range compose.Services {
		addresses[name] = fmt.Sprintf("10.0.0.%d", len(addresses)+1)
		hosts += addresses[name] + " " + name + "\n"
	}
	files := t.TempDir()
	for name, content := range map[string]string{"hosts": hosts, "secret": must(t, "", "secret", "new")} {
		if err := os.WriteFile(filepath.Join(files, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var started []<-chan local.ReadyEvent
	for name, service := range compose.Services {
		started = append(started, startContainer(t, name, service, addresses[name], files))
		for _, port := range service.Ports {
			colon := strings.LastIndexByte(port, ':')
			forwardPort(t, port[:colon], addresses[name]+port[colon:])
		}
	}
	for _, ready := range started {
		if _, ok := <-ready; !ok {
			t.Fatal("a broker exited")
		}
	}

	const native = "--broker=127.0.0.1:29642"
	must(t, "", "cluster", "status", "--exit-when-healthy", "--brokers", "3", "--interval", "50ms", "--timeout", "1m", native)
	must(t, "", "topic", "create", "orders", "--partitions", "3", native)
	if status, body := get(t, "127.0.0.1:39645", "/healthz"); status != http.StatusOK {
		t.Errorf("/healthz: %d %s", status, body)
	}
	// Each client can reach only the addresses of its own side.
	inside := kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		host, port, _ := net.SplitHostPort(address)
		if addresses[host] == "" {
			return nil, fmt.Errorf("a container cannot reach %s", address)
		}
		return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(addresses[host], port))
	})
	outside := kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		if !strings.HasPrefix(address, "localhost:") {
			return nil, fmt.Errorf("the host cannot reach %s", address)
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	})
	awaitKafkaBrokers(t, "localhost:19092", nil, "localhost:19092", "localhost:29092", "localhost:39092")
	awaitKafkaBrokers(t, addresses["troupe-1"]+":9092", nil, "troupe-1:9092", "troupe-2:9092", "troupe-3:9092")
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	var clients []*kgo.Client
	for seed, dialer := range map[string]kgo.Opt{"troupe-1:9092": inside, "localhost:19092": outside} {
		c := kafkaClient(t, kgo.SeedBrokers(seed), dialer, kgo.ConsumeTopics("orders"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		for p := range int32(3) {
			if err := c.ProduceSync(ctx, &kgo.Record{Topic: "orders", Partition: p}).FirstErr(); err != nil {
				t.Fatalf("produce through %s: %v", seed, err)
			}
		}
		clients = append(clients, c)
	}
	for _, c := range clients {
		for read := 0; read < 6; {
			fetches := c.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				t.Fatalf("after %d of 6 records: %v", read, err)
			}
			read += fetches.NumRecords()
		}
	}
	checked := compose.Services["troupe-1"]
	await(t, "127.0.0.1:19642", "the health check to pass", func(*client.Client) (bool, error) {
		err := checked.checkHealth()
		return err == nil, err
	})
	_ = compose.Services["troupe-3"].process.Process.Kill()
	await(t, "127.0.0.1:19642", "the health check to fail", func(*client.Client) (bool, error) {
		return checked.checkHealth() != nil, nil
	})
}

func runIP(t *testing.T, arguments string) {
	t.Helper()
	if output, err := exec.Command("ip", strings.Fields(arguments)...).CombinedOutput(); err != nil {
		t.Fatalf("ip %s: %v: %s", arguments, err, output)
	}
}

// startContainer runs a service's command with its own network and mounts, and with the hosts and
// secret in files. The channel delivers the broker's ready event, and is closed when it exits.
func startContainer(t *testing.T, name string, service *composeService, address, files string) <-chan local.ReadyEvent {
	t.Helper()
	const script = `read linked; files=$1 address=$2; shift 2
		ip link set lo up; ip address add "$address/24" dev eth0; ip link set eth0 up
		mount --bind "$files/hosts" /etc/hosts
		mount -n -t tmpfs tmpfs /run; mkdir /run/secrets; cp "$files/secret" /run/secrets
		exec "$@"`
	command := exec.Command("sh", append([]string{"-ec", script, "sh", files, address, os.Args[0]}, service.Command...)...)
	command.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "TROUPE_") })
	command.Env = append(command.Env, "TROUPE_DATA_DIRECTORY="+t.TempDir()) // the image's volume
	for variable, value := range service.Environment {
		command.Env = append(command.Env, variable+"="+value)
	}
	command.SysProcAttr = local.ChildAttributes()
	command.SysProcAttr.Unshareflags = syscall.CLONE_NEWNET | syscall.CLONE_NEWNS
	linked, err := command.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stderr, err := command.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	service.process = command
	var log strings.Builder
	ready := make(chan local.ReadyEvent, 1)
	go func() {
		local.Follow(stderr, &log, ready)
		close(ready)
	}()
	t.Cleanup(func() {
		_ = command.Process.Kill()
		for range ready {
		}
		_ = command.Wait()
		if t.Failed() {
			t.Logf("log of %s:\n%s", name, &log)
		}
	})
	runIP(t, fmt.Sprintf("link add %s up master bridge0 type veth peer name eth0 netns %d", name, command.Process.Pid))
	fmt.Fprintln(linked)
	return ready
}

// forwardPort publishes a container's port, as Docker's proxy does.
func forwardPort(t *testing.T, from, to string) {
	t.Helper()
	listener, err := net.Listen("tcp", from)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	relay := func(dst, src net.Conn) {
		_, _ = io.Copy(dst, src)
		dst.Close()
	}
	go func() {
		for {
			front, err := listener.Accept()
			if err != nil {
				return
			}
			back, err := net.Dial("tcp", to)
			if err != nil {
				front.Close()
				continue
			}
			go relay(front, back)
			go relay(back, front)
		}
	}()
}
