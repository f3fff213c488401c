package charttest

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const (
	namespace = "data"
	// core is the path of the namespace's pods, Services and other core objects.
	core = "/api/v1/namespaces/" + namespace + "/"

	// issuer is only a name: nothing connects to it.
	issuer = "https://kubernetes.default.svc.cluster.local"

	pollInterval = 250 * time.Millisecond
	waitLimit    = 2 * time.Minute
)

// controlPlane is etcd, the API server, the controller manager and the scheduler. Only the first two
// listen, on 127.0.0.1.
type controlPlane struct {
	t           *testing.T
	directory   string
	port, token string
	kubeconfig  string
	client      *http.Client
}

func startControlPlane(t *testing.T) *controlPlane {
	t.Helper()
	p := &controlPlane{t: t, directory: t.TempDir(), port: freePort(t), token: rand.Text()}
	authority, certificate, key := newCertificate(t, "127.0.0.1")
	caFile, certificateFile, keyFile := p.write("ca.crt", authority), p.write("tls.crt", certificate), p.write("tls.key", key)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(authority))
	p.client = &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	p.kubeconfig = p.write("kubeconfig", fmt.Sprintf(`{"apiVersion": "v1", "kind": "Config", "current-context": "test",
		"clusters": [{"name": "test", "cluster": {"server": "https://127.0.0.1:%s", "certificate-authority": %q}}],
		"users": [{"name": "test", "user": {"token": %q}}],
		"contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": %q}}]}`,
		p.port, caFile, p.token, namespace))

	etcd, peer := "http://127.0.0.1:"+freePort(t), "http://127.0.0.1:"+freePort(t)
	p.start("etcd", "--data-dir=etcd", "--unsafe-no-fsync", "--listen-client-urls="+etcd, "--advertise-client-urls="+etcd,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer, "--initial-cluster=default="+peer)
	p.start("kube-apiserver", "--etcd-servers="+etcd, "--bind-address=127.0.0.1", "--secure-port="+p.port,
		"--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=192.0.2.0/24",
		"--tls-cert-file="+certificateFile, "--tls-private-key-file="+keyFile, "--authorization-mode=RBAC",
		"--token-auth-file="+p.write("tokens", p.token+",admin,admin,system:masters\n"), "--service-account-issuer="+issuer,
		"--service-account-key-file="+keyFile, "--service-account-signing-key-file="+keyFile,
		"--disable-admission-plugins=TaintNodesByCondition") // no controller would remove the taint
	await(t, "the API server", func() error { return p.call("GET", "/readyz", "", nil) })
	common := []string{"--kubeconfig=" + p.kubeconfig, "--bind-address=127.0.0.1", "--secure-port=0", "--leader-elect=false"}
	p.start("kube-controller-manager", append(common, "--root-ca-file="+caFile, "--flex-volume-plugin-dir=plugins",
		"--pvclaimbinder-sync-period=1s", "--controllers=statefulset,job,disruption,serviceaccount,root-ca-cert-publisher,"+
			"persistentvolume-binder,pvc-protection,garbagecollector")...)
	p.start("kube-scheduler", common...)
	return p
}

func freePort(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer listener.Close()
	return fmt.Sprint(listener.Addr().(*net.TCPAddr).Port)
}

// write creates a file in the control plane's directory, and returns its path.
func (p *controlPlane) write(name, text string) string {
	path := filepath.Join(p.directory, name)
	check(p.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// start runs a component until the test ends.
func (p *controlPlane) start(name string, args ...string) {
	log, err := os.Create(filepath.Join(p.directory, name+".log"))
	check(p.t, err)
	defer log.Close()
	command := exec.CommandContext(p.t.Context(), name, args...)
	command.Dir, command.Env, command.Stdout, command.Stderr = p.directory, []string{"HOME=" + p.directory}, log, log
	check(p.t, command.Start())
	p.t.Cleanup(func() {
		_ = command.Wait() // it has been killed
		if p.t.Failed() {
			p.t.Logf("%s:\n%s", name, tail(log.Name(), 5))
		}
	})
}

// tail returns the last lines of a file.
func tail(path string, n int) string {
	text, _ := os.ReadFile(path)
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

// call sends a request to the API server, and decodes the response into result unless that is nil.
func (p *controlPlane) call(method, path, body string, result any) error {
	req, err := http.NewRequestWithContext(p.t.Context(), method, "https://127.0.0.1:"+p.port+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+p.token)
	req.Header.Set("Content-Type", "application/json")
	if method == "PATCH" {
		req.Header.Set("Content-Type", "application/merge-patch+json")
	}
	resp, err := p.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode >= 300 {
		return errors.Join(err, fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, text))
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(text, result)
}

// create creates an object from a JSON template.
func (p *controlPlane) create(path, format string, args ...any) {
	p.t.Helper()
	check(p.t, p.call("POST", path, fmt.Sprintf(format, args...), nil))
}

func (p *controlPlane) get(path string) (*object, error) {
	o := new(object)
	return o, p.call("GET", path, "", o)
}

func (p *controlPlane) list(path string) ([]*object, error) {
	var list struct{ Items []*object }
	err := p.call("GET", path, "", &list)
	return list.Items, err
}

// await polls until done returns nil.
func await(t *testing.T, what string, done func() error) {
	t.Helper()
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for began := time.Now(); ; <-ticker.C {
		err := done()
		if err == nil {
			t.Logf("waited %v for %s", time.Since(began).Round(time.Second), what)
			return
		}
		if time.Since(began) > waitLimit {
			t.Fatalf("waiting for %s: %v", what, err)
		}
	}
}
