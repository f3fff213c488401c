package serve

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
)

const (
	// nodeTimeout limits the request for a node. Kubernetes retries an init container that fails.
	nodeTimeout = 30 * time.Second
	// maxNodeBytes is well above the size limit of Kubernetes objects.
	maxNodeBytes = 16 << 20
)

func configRackCommand(s *cli.Session) *cobra.Command {
	var node, label, account string
	command := &cobra.Command{
		Use:   "rack FILE --node NAME --service-account DIR",
		Short: "Write a configuration file with a Kubernetes node's zone as the rack",
		Long: `Read a label of a Kubernetes node, and write a configuration file that sets cluster.rack to its value.
An existing FILE is replaced. The Helm chart runs this command in an init container.

The command must run in a pod. It finds the API server through KUBERNETES_SERVICE_HOST and
KUBERNETES_SERVICE_PORT, and needs permission to get nodes.`,
		Example: `  troupe config rack /run/troupe/rack.yaml --node worker-1 --service-account /run/kubernetes`,
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, arguments []string) error {
			if node == "" || account == "" {
				return terminal.Usagef("--node and --service-account are required")
			}
			labels, err := nodeLabels(c.Context(), node, account)
			if err != nil {
				return fmt.Errorf("cannot read node %s from Kubernetes: %w", node, err)
			}
			rack := labels[label]
			if rack == "" {
				return fmt.Errorf("node %s has no label %s; label the node, or set zones.rack=false in the Helm chart",
					node, label)
			}
			if err := os.WriteFile(arguments[0], fmt.Appendf(nil, "cluster:\n  rack: %q\n", rack), 0o644); err != nil {
				return err
			}
			if s.Output == "json" {
				return s.JSON(map[string]string{"rack": rack})
			}
			return s.Printf("set the rack to %q in %s\n", rack, arguments[0])
		},
	}
	flags := command.Flags()
	flags.StringVar(&node, "node", "", "`NAME` of the node")
	flags.StringVar(&label, "label", "topology.kubernetes.io/zone", "`KEY` of the label that names the zone")
	flags.StringVar(&account, "service-account", "", "`DIR` with the service account's files, token and ca.crt")
	return command
}

// nodeLabels gets a node's labels from the API server of the cluster in which this process runs.
// account is the directory with the service account's files.
func nodeLabels(ctx context.Context, node, account string) (map[string]string, error) {
	host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return nil, terminal.Usagef("KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set; run this in a pod")
	}
	token, err := os.ReadFile(filepath.Join(account, "token"))
	if err != nil {
		return nil, err
	}
	authority, err := os.ReadFile(filepath.Join(account, "ca.crt"))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(authority) {
		return nil, fmt.Errorf("%s has no PEM certificate", filepath.Join(account, "ca.crt"))
	}
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	address := "https://" + net.JoinHostPort(host, port) + "/api/v1/nodes/" + url.PathEscape(node)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	// A bare transport follows no redirect and uses no proxy, so only the API server gets the token.
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var object struct {
		Message  string // of an error
		Metadata struct{ Labels map[string]string }
	}
	err = json.NewDecoder(io.LimitReader(resp.Body, maxNodeBytes)).Decode(&object)
	switch {
	case resp.StatusCode == http.StatusForbidden:
		return nil, fmt.Errorf("%s: %s; give the service account permission to get nodes", resp.Status, object.Message)
	case resp.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("%s: %s", resp.Status, object.Message)
	case err != nil:
		return nil, fmt.Errorf("invalid response: %w", err)
	}
	return object.Metadata.Labels, nil
}
