package archive

import (
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// A backup is uploaded in parts from memory, so it needs no disk. S3 takes 10,000 parts: 156 GiB.
const (
	partBytes = 16 << 20
	maxParts  = 10_000
	maxPages  = 1_000 // of a list, with 1,000 files each
	abortWait = 30 * time.Second
)

// upload is a multipart upload. Its exported fields are the body of the request that completes it.
type upload struct {
	XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ CompleteMultipartUpload"`
	Part    []part

	send    func(number int, data []byte) (etag string, err error)
	pending []byte // its capacity is the size of a part
}

type part struct {
	PartNumber int
	ETag       string
}

// Write implements io.Writer.
func (u *upload) Write(p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		if len(u.pending) == cap(u.pending) {
			err = u.flush()
			continue
		}
		piece := p[n:min(len(p), n+cap(u.pending)-len(u.pending))]
		u.pending, n = append(u.pending, piece...), n+len(piece)
	}
	return n, err
}

func (u *upload) flush() error {
	if len(u.Part) == maxParts {
		return fmt.Errorf("the backup is over %d GiB, the limit for a bucket; store it in a directory", int64(maxParts)*int64(cap(u.pending))>>30)
	}
	etag, err := u.send(len(u.Part)+1, u.pending)
	if err == nil {
		// Not the same memory again: the transport may still read it after a response that came early.
		u.Part, u.pending = append(u.Part, part{len(u.Part) + 1, etag}), make([]byte, 0, cap(u.pending))
	}
	return err
}

// Put implements Store, as the methods below do.
func (b *bucket) Put(ctx context.Context, name string, write func(io.Writer) error) (err error) {
	var begun struct {
		XMLName xml.Name `xml:"InitiateMultipartUploadResult"`
		ID      string   `xml:"UploadId"`
	}
	if err := b.call(ctx, request{http.MethodPost, name, url.Values{"uploads": {""}}, nil}, &begun); err != nil {
		return err
	}
	id := url.Values{"uploadId": {begun.ID}}
	defer func() {
		if err != nil {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortWait)
			defer cancel()
			_ = b.discard(ctx, request{http.MethodDelete, name, id, nil}) // left-over parts are no backup
		}
	}()
	u := &upload{pending: make([]byte, 0, b.partBytes), send: func(number int, data []byte) (string, error) {
		resp, err := b.do(ctx, request{http.MethodPut, name, url.Values{"uploadId": {begun.ID}, "partNumber": {strconv.Itoa(number)}}, data})
		if err != nil {
			return "", err
		}
		return resp.Header.Get("ETag"), resp.Body.Close()
	}}
	if err := write(u); err != nil {
		return err
	}
	if err := u.flush(); err != nil {
		return err
	}
	parts, err := xml.Marshal(u)
	if err != nil {
		return err
	}
	return b.call(ctx, request{http.MethodPost, name, id, parts}, &struct {
		XMLName xml.Name `xml:"CompleteMultipartUploadResult"`
	}{})
}

func (b *bucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	resp, err := b.do(ctx, request{method: http.MethodGet, name: name})
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

func (b *bucket) Delete(ctx context.Context, name string) error {
	return b.discard(ctx, request{method: http.MethodDelete, name: name})
}

// discard makes a request whose response says nothing but its status.
func (b *bucket) discard(ctx context.Context, r request) error {
	resp, err := b.do(ctx, r)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

func (b *bucket) Files(ctx context.Context, found func(string, int64)) error {
	query := url.Values{"list-type": {"2"}, "prefix": {b.prefix + namePrefix}}
	for range maxPages {
		var page struct {
			XMLName               xml.Name `xml:"ListBucketResult"`
			IsTruncated           bool
			NextContinuationToken string
			Contents              []struct {
				Key  string
				Size int64
			}
		}
		if err := b.call(ctx, request{method: http.MethodGet, query: query}, &page); err != nil {
			return err
		}
		for _, f := range page.Contents {
			found(strings.TrimPrefix(f.Key, b.prefix), f.Size)
		}
		if !page.IsTruncated {
			return nil
		}
		query.Set("continuation-token", page.NextContinuationToken)
	}
	return fmt.Errorf("the list of %s has more than %d pages; use a prefix for backups alone", b.Location(""), maxPages)
}

func (b *bucket) Location(name string) string { return s3Scheme + b.name + "/" + b.prefix + name }
