package seaweed

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// Region is the region of the bucket.
const Region = "us-east-1"

const callTimeout = time.Minute

// Object is an entry of the bucket's listing.
type Object struct {
	Key  string
	Size int64
}

// List returns the objects whose keys start with prefix, sorted by key.
func (s *Server) List(ctx context.Context, prefix string) (all []Object, err error) {
	for query := (url.Values{"list-type": {"2"}, "prefix": {prefix}}); ; {
		var body bytes.Buffer
		if err := s.call(ctx, http.MethodGet, "", query, "", &body); err != nil {
			return nil, err
		}
		var page struct {
			Contents              []Object
			IsTruncated           bool
			NextContinuationToken string
		}
		if err := xml.Unmarshal(body.Bytes(), &page); err != nil {
			return nil, fmt.Errorf("list %s: %w", prefix, err)
		}
		if all = append(all, page.Contents...); !page.IsTruncated {
			slices.SortFunc(all, func(a, b Object) int { return strings.Compare(a.Key, b.Key) })
			return all, nil
		}
		query.Set("continuation-token", page.NextContinuationToken)
	}
}

// Read returns the content of an object.
func (s *Server) Read(ctx context.Context, key string) ([]byte, error) {
	var body bytes.Buffer
	err := s.call(ctx, http.MethodGet, "/"+key, nil, "", &body)
	return body.Bytes(), err
}

func (s *Server) send(ctx context.Context, method, path, body string) error {
	return s.call(ctx, method, path, nil, body, io.Discard)
}

// call sends a request for a path below the bucket, and copies the response to w.
func (s *Server) call(ctx context.Context, method, path string, query url.Values, body string, w io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	u := url.URL{Scheme: "http", Host: s.Address(), Path: "/" + Bucket + path, RawQuery: query.Encode()}
	request, err := http.NewRequestWithContext(ctx, method, u.String(), strings.NewReader(body))
	if err != nil {
		return err
	}
	sign(request, body)
	response, err := s.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s", method, u.Path, response.Status)
	}
	_, err = io.Copy(w, response.Body)
	return err
}

// sign adds AWS Signature Version 4. The path and the query must need no more than Go's escaping.
func sign(r *http.Request, body string) {
	const algorithm, headers = "AWS4-HMAC-SHA256", "host;x-amz-content-sha256;x-amz-date"
	digest := func(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }
	now, content := time.Now().UTC().Format("20060102T150405Z"), digest(body)
	scope := now[:8] + "/" + Region + "/s3/aws4_request"
	canonical := strings.Join([]string{r.Method, r.URL.EscapedPath(), r.URL.RawQuery,
		"host:" + r.Host, "x-amz-content-sha256:" + content, "x-amz-date:" + now, "", headers, content}, "\n")
	signature := []byte("AWS4" + adminSecretKey)
	for _, text := range append(strings.Split(scope, "/"), algorithm+"\n"+now+"\n"+scope+"\n"+digest(canonical)) {
		mac := hmac.New(sha256.New, signature)
		mac.Write([]byte(text))
		signature = mac.Sum(nil)
	}
	r.Header.Set("X-Amz-Date", now)
	r.Header.Set("X-Amz-Content-Sha256", content)
	r.Header.Set("Authorization", fmt.Sprintf("%s Credential=%s/%s, SignedHeaders=%s, Signature=%x",
		algorithm, adminAccessKey, scope, headers, signature))
}
