package objectstore

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7/pkg/encrypt"
)

// Encryption is the server-side encryption that uploads request. The zero value requests none, so the
// bucket's default applies. Downloads need no setting.
type Encryption struct {
	// Algorithm is AES256, aws:kms or aws:kms:dsse.
	Algorithm string
	// KMSKeyID is the ID, ARN or alias of a key. If it is empty, the store chooses the key.
	KMSKeyID string
}

var kmsKeyPattern = regexp.MustCompile(`^[!-~]*$`)

// Validate rejects values that no store accepts.
func (e Encryption) Validate() error {
	switch {
	case e.Algorithm != "" && e.Algorithm != "AES256" && !e.usesKMS():
		return fmt.Errorf("invalid value %q for --s3-sse: must be AES256, aws:kms or aws:kms:dsse", e.Algorithm)
	case e.KMSKeyID != "" && !e.usesKMS():
		return errors.New("--s3-sse-kms-key-id requires --s3-sse aws:kms or aws:kms:dsse")
	case !kmsKeyPattern.MatchString(e.KMSKeyID):
		return errors.New("invalid value for --s3-sse-kms-key-id: must be a key's ID, ARN or alias, without spaces")
	}
	return nil
}

func (e Encryption) usesKMS() bool { return e.Algorithm == "aws:kms" || e.Algorithm == "aws:kms:dsse" }

// hint continues the message for an upload that may have been rejected for its encryption. A bucket
// policy's denial does not say which condition failed.
func (e Encryption) hint() string {
	switch {
	case e.Algorithm == "":
		return "; if the bucket requires encryption, set --s3-sse and --s3-sse-kms-key-id"
	case e.usesKMS():
		return "; check --s3-sse " + e.Algorithm + " and --s3-sse-kms-key-id, and allow kms:GenerateDataKey on the key"
	}
	return "; check that the bucket accepts --s3-sse " + e.Algorithm
}

// concernsEncryption reports whether a server's error is about encryption. Stores share no code for it.
func concernsEncryption(code, message string) bool {
	text := strings.ToLower(code + " " + message)
	return strings.Contains(text, "encrypt") || strings.Contains(text, "kms")
}

// encryptionHeaders implements encrypt.ServerSide. That package's own types lack aws:kms:dsse.
type encryptionHeaders struct{ Encryption }

func (e encryptionHeaders) Type() encrypt.Type {
	if e.usesKMS() {
		return encrypt.KMS
	}
	return encrypt.S3
}

func (e encryptionHeaders) Marshal(h http.Header) {
	h.Set(encrypt.SseGenericHeader, e.Algorithm)
	if e.KMSKeyID != "" {
		h.Set(encrypt.SseKmsKeyID, e.KMSKeyID)
	}
}
