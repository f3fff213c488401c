package objectstore

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"troupe/cmd/troupe/internal/smallfile"
)

// Options configures a Store. What it leaves empty comes from the AWS CLI's environment variables,
// and then from the profile in the CLI's config and credentials files.
type Options struct {
	// Endpoint is the server's URL. The default is Amazon S3.
	Endpoint string
	// Region is the bucket's region. The default is us-east-1.
	Region string
	// Profile selects a profile. Unlike AWS_PROFILE, it overrides the keys in the environment.
	Profile string
	// CloudRole takes the credentials from a web identity token, or from the role of the container
	// or instance. That contacts AWS STS or the cloud's metadata address.
	CloudRole bool
	// Encryption is requested for every upload.
	Encryption Encryption
	// LoadedCAs, if set, gets the CA bundle that a bucket was opened with.
	LoadedCAs func(path string, pem []byte)

	// Getenv replaces os.Getenv, except for the variables of CloudRole.
	Getenv func(name string) string
	// Dial replaces the dialer, and disables proxies.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// StallTimeout is how long a request may make no progress. The default is 30 seconds.
	StallTimeout time.Duration
	// RetryDelay is the wait before the first retry, which then doubles. The default is 250 ms.
	RetryDelay time.Duration
}

func (o Options) withDefaults() Options {
	if o.Getenv == nil {
		o.Getenv = os.Getenv
	}
	o.StallTimeout = cmp.Or(o.StallTimeout, 30*time.Second)
	o.RetryDelay = cmp.Or(o.RetryDelay, 250*time.Millisecond)
	return o
}

// setting is a value, with the place that it came from for error messages.
type setting struct{ value, source string }

func (o Options) variable(name string) setting {
	return setting{strings.TrimSpace(o.Getenv(name)), name}
}

// firstSet returns the first setting that has a value.
func firstSet(settings ...setting) setting {
	for _, s := range settings {
		if s.value != "" {
			return s
		}
	}
	return setting{}
}

// server says where a bucket is, and how to reach it.
type server struct {
	endpoint *url.URL
	implicit bool // no endpoint was configured
	region   string
	lookup   minio.BucketLookupType
	roots    *x509.CertPool // nil for the system's
}

var regionPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,62}$`)

func resolveServer(o Options, p profile) (s server, err error) {
	region := firstSet(setting{o.Region, "--s3-region"}, o.variable("AWS_REGION"), o.variable("AWS_DEFAULT_REGION"),
		p.values["region"])
	if region.value != "" && !regionPattern.MatchString(region.value) {
		return s, fmt.Errorf("invalid region in %s: must be a name such as eu-west-1", region.source)
	}
	endpoint := firstSet(setting{o.Endpoint, "--s3-endpoint"}, o.variable("AWS_ENDPOINT_URL_S3"),
		o.variable("AWS_ENDPOINT_URL"), p.values["s3.endpoint_url"], p.values["endpoint_url"])
	if s.implicit = endpoint.value == ""; s.implicit {
		// Ignoring the section would send the records to Amazon instead of the user's server.
		if services := p.values["services"]; services.value != "" {
			return s, fmt.Errorf("the services setting in %s is not supported; pass --s3-endpoint", services.source)
		}
		endpoint.value = amazonEndpoint(region.value)
	}
	if s.endpoint, err = parseEndpoint(endpoint); err != nil {
		return s, err
	}
	s.region = cmp.Or(region.value, s3utils.GetRegionFromURL(*s.endpoint), "us-east-1")
	switch style := p.values["s3.addressing_style"]; style.value {
	case "", "auto":
	case "path":
		s.lookup = minio.BucketLookupPath
	case "virtual":
		s.lookup = minio.BucketLookupDNS
	default:
		return s, fmt.Errorf("invalid addressing_style in %s: must be auto, path or virtual", style.source)
	}
	if bundle := firstSet(o.variable("AWS_CA_BUNDLE"), p.values["ca_bundle"]); bundle.value != "" {
		s.roots, err = o.readRoots(bundle)
	}
	return s, err
}

func amazonEndpoint(region string) string {
	if strings.HasPrefix(region, "cn-") {
		return "https://s3." + region + ".amazonaws.com.cn"
	}
	return "https://s3." + cmp.Or(region, "us-east-1") + ".amazonaws.com"
}

func (o Options) readRoots(bundle setting) (*x509.CertPool, error) {
	text, err := smallfile.Read(bundle.value)
	if err != nil {
		return nil, fmt.Errorf("cannot read the CA bundle named in %s: %v", bundle.source, err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("the CA bundle %s, named in %s, has no PEM certificate", bundle.value, bundle.source)
	}
	if o.LoadedCAs != nil {
		o.LoadedCAs(bundle.value, text)
	}
	return roots, nil
}
