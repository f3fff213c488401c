package objectstore

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/xml"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"unicode"

	"github.com/minio/minio-go/v7"
)

// Error is a failed call of a Store. It does not wrap the network's error, which callers would take
// for a failure to reach a broker.
type Error struct {
	message string
	matches error
}

// Error returns the cause and the remedy.
func (e *Error) Error() string { return e.message }

// Unwrap returns fs.ErrExist, fs.ErrNotExist, fs.ErrPermission or nil.
func (e *Error) Unwrap() error { return e.matches }

// operation is a kind of request, with the permission that it needs.
type operation struct {
	verb, permission string
	conditional      bool
}

var (
	// Without s3:ListBucket, a read of an absent key is denied.
	opRead   = operation{verb: "read", permission: "s3:GetObject and s3:ListBucket"}
	opWrite  = operation{verb: "write", permission: "s3:PutObject"}
	opCreate = operation{verb: "write", permission: "s3:PutObject", conditional: true}
	opList   = operation{verb: "list", permission: "s3:ListBucket"}
	opDelete = operation{verb: "delete", permission: "s3:DeleteObject"}

	opVersioning = operation{verb: "read the versioning of", permission: "s3:GetBucketVersioning"}
	opLifecycle  = operation{verb: "read the lifecycle rules of", permission: "s3:GetLifecycleConfiguration"}
)

// Permanent failures that this package detects itself.
var (
	errUnconditional = errors.New("the server does not support conditional writes (If-None-Match), so two writers " +
		"could overwrite each other's objects; upgrade it, or back up to a directory and copy that to the bucket")
	errRangeIgnored = errors.New("the server ignored the requested byte range; check the proxies in front of it")
	errReplaced     = errors.New("the object was replaced during the download; try again")
	errNotS3        = errors.New("does not respond like an S3 server")
)

// response returns the server's error response in err, or a zero value.
func response(err error) minio.ErrorResponse {
	resp, _ := errors.AsType[minio.ErrorResponse](err)
	return resp
}

// transientCodes are the errors with a status below 500 that another attempt may not get.
var transientCodes = []string{"RequestTimeout", "BadDigest", "IncompleteBody", "XAmzContentSHA256Mismatch",
	"ConditionalRequestConflict", "OperationAborted", "SlowDown"}

// transient reports whether another attempt may succeed.
func transient(err error) bool {
	if resp := response(err); resp.StatusCode != 0 {
		return resp.StatusCode >= 500 && resp.StatusCode != http.StatusNotImplemented ||
			resp.StatusCode == http.StatusTooManyRequests || resp.StatusCode == http.StatusRequestTimeout ||
			slices.Contains(transientCodes, resp.Code)
	}
	return err != errRangeIgnored && err != errReplaced && !errors.Is(err, errNotS3) &&
		!errors.Is(err, http.ErrSchemeMismatch) && !errors.As(err, new(*tls.CertificateVerificationError))
}

// explain turns the last error of a call into an *Error.
func (b *bucket) explain(op operation, key string, err error) error {
	e := &Error{}
	var cause string
	switch resp := response(err); {
	case resp.Code == minio.NoSuchKey && op == opRead:
		e.matches, cause = fs.ErrNotExist, "there is no such object"
	case err == fs.ErrExist, resp.StatusCode == http.StatusPreconditionFailed && op == opCreate:
		e.matches, cause = fs.ErrExist, "the object already exists"
	case err == errUnconditional, err == errRangeIgnored, err == errReplaced:
		cause = err.Error()
	case errors.As(err, new(credentialsError)):
		cause = b.quote(err.Error())
	case resp.Code == minio.AccessDenied:
		e.matches, cause = fs.ErrPermission, b.explainResponse(op, resp)
	case resp.StatusCode != 0:
		cause = b.explainResponse(op, resp)
	default:
		cause = b.explainNetwork(err)
	}
	e.message = fmt.Sprintf("cannot %s %s: %s", op.verb, b.url(key), cause)
	return e
}

func (b *bucket) explainResponse(op operation, resp minio.ErrorResponse) string {
	endpoint, origin := b.server.endpoint, b.keys.origin()
	isUpload := op == opWrite || op == opCreate
	switch code := resp.Code; {
	case code == minio.NoSuchBucket:
		return fmt.Sprintf("%s has no bucket %q; create it, or check its name%s", endpoint, b.name, b.endpointHint())
	case code == "InvalidAccessKeyId":
		return fmt.Sprintf("%s does not know the access key from %s; check AWS_ACCESS_KEY_ID%s", endpoint, origin,
			b.endpointHint())
	case code == "SignatureDoesNotMatch":
		return fmt.Sprintf("the secret key from %s does not match the access key; check AWS_SECRET_ACCESS_KEY", origin)
	case code == "ExpiredToken", code == "InvalidToken", code == "TokenRefreshRequired":
		return fmt.Sprintf("the session token from %s is expired or invalid; get new credentials, or unset "+
			"AWS_SESSION_TOKEN", origin)
	case code == "RequestTimeTooSkewed":
		return fmt.Sprintf("the clocks of this machine and of %s differ too much; synchronize them", endpoint)
	case resp.Region != "" && resp.Region != b.server.region && regionPattern.MatchString(resp.Region):
		return fmt.Sprintf("the bucket is in region %[1]s, not %[2]s; pass --s3-region %[1]s, or set AWS_REGION",
			resp.Region, b.server.region)
	case code == "PermanentRedirect", code == "InvalidRegion", code == "IllegalLocationConstraintException",
		code == "AuthorizationHeaderMalformed" && strings.Contains(resp.Message, "region"):
		return fmt.Sprintf("the bucket is not in region %s (%s); set --s3-region or AWS_REGION", b.server.region,
			b.quote(resp.Message))
	case code == minio.AccessDenied && isUpload:
		// The hint comes before the origin, because brokers truncate a long message.
		return fmt.Sprintf("access denied (%s)%s; allow %s for the credentials from %s, and check the bucket's name",
			b.quote(resp.Message), b.options.Encryption.hint(), op.permission, origin)
	case isUpload && concernsEncryption(code, resp.Message):
		return fmt.Sprintf("%s responded with status %d (%s)%s", endpoint, resp.StatusCode,
			b.quote(code+": "+resp.Message), b.options.Encryption.hint())
	case code == minio.AccessDenied:
		return fmt.Sprintf("access denied (%s); allow %s for the credentials from %s, and check the bucket's name",
			b.quote(resp.Message), op.permission, origin)
	case code == "InvalidObjectState":
		return "the object is in an archive storage class; restore it there, and exempt the prefix from lifecycle rules"
	case resp.StatusCode == http.StatusNotImplemented && op == opCreate:
		return errUnconditional.Error()
	case transient(resp):
		return fmt.Sprintf("%s failed %d times, last with status %d (%s); check the server, and try again", endpoint,
			maxAttempts, resp.StatusCode, b.quote(resp.Code+": "+resp.Message))
	}
	return fmt.Sprintf("%s responded with status %d (%s)%s", endpoint, resp.StatusCode,
		b.quote(resp.Code+": "+resp.Message), b.endpointHint())
}

func (b *bucket) explainNetwork(err error) string {
	endpoint := b.server.endpoint
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	switch {
	case errors.Is(err, errStalled):
		return fmt.Sprintf("%s did not respond for %v; check the server and the network%s", endpoint,
			b.options.StallTimeout, b.endpointHint())
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Sprintf("%s refused the connection; check that the server is running%s", endpoint, b.endpointHint())
	case errors.As(err, new(*net.DNSError)):
		return fmt.Sprintf("cannot resolve the host of %s (%s)%s", endpoint, b.quote(err.Error()), b.endpointHint())
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Sprintf("%s does not use TLS; if that is intended, write http:// in the endpoint", endpoint)
	case errors.As(err, new(x509.UnknownAuthorityError)), errors.As(err, new(x509.SystemRootsError)):
		return fmt.Sprintf("the certificate of %s is from an unknown CA; set AWS_CA_BUNDLE to a file with that CA's "+
			"certificate", endpoint)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Sprintf("the certificate of %s is not valid (%s); check the host name and this machine's clock",
			endpoint, b.quote(err.Error()))
	case errors.Is(err, errNotS3):
		return fmt.Sprintf("%s %v%s", endpoint, err, b.endpointHint())
	case errors.As(err, new(*xml.SyntaxError)):
		return fmt.Sprintf("%s %v (%s)%s", endpoint, errNotS3, b.quote(err.Error()), b.endpointHint())
	case strings.HasPrefix(err.Error(), "Connection closed by foreign host"): // minio-go's text for io.EOF
		return fmt.Sprintf("%s closed the connection; check the server and the network%s", endpoint, b.endpointHint())
	}
	return fmt.Sprintf("the connection to %s failed (%s); check the server and the network%s", endpoint,
		b.quote(err.Error()), b.endpointHint())
}

// endpointHint continues a message for which a wrong endpoint is a likely cause.
func (b *bucket) endpointHint() string {
	if b.server.implicit {
		return "; for a store other than Amazon S3, set --s3-endpoint or AWS_ENDPOINT_URL"
	}
	return "; the endpoint is set by --s3-endpoint or AWS_ENDPOINT_URL"
}

// maxQuotedRunes limits the text of another program in a message.
const maxQuotedRunes = 300

// quote makes another program's text safe to print on one line.
func (b *bucket) quote(text string) string {
	words := strings.FieldsFunc(b.keys.redact(text), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	runes := []rune(strings.TrimSuffix(strings.Join(words, " "), "."))
	if len(runes) > maxQuotedRunes {
		return string(runes[:maxQuotedRunes]) + "..."
	}
	return string(runes)
}
