package s3mock

import (
	"bytes"
	"crypto/md5"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	minPartBytes = 5 << 20
	pageSize     = 2 // so that every list has several pages
)

// Server holds every bucket that is asked for, in memory.
type Server struct {
	URL string // the endpoint

	path      string
	mu        sync.Mutex
	objects   map[string][]byte         // by bucket/key
	uploads   map[string]map[int][]byte // parts, by upload id
	begun     int
	token     string
	intercept func(http.ResponseWriter, *http.Request) bool
}

// Start starts a server until the test ends. path is the endpoint's, and usually empty.
func Start(t testing.TB, path string) *Server {
	s := &Server{path: path, objects: map[string][]byte{}, uploads: map[string]map[int][]byte{}}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.URL = server.URL + path
	return s
}

// Intercept has f see each request first. If f returns true, it has answered. Nil ends that.
func (s *Server) Intercept(f func(http.ResponseWriter, *http.Request) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.intercept = f
}

// RequireToken makes the credentials temporary ones, with this session token.
func (s *Server) RequireToken(token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.token = token
}

// Uploads counts the multipart uploads that are neither completed nor aborted.
func (s *Server) Uploads() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.uploads)
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>Refused</Message></Error>", code)
}

func etag(body []byte) string { return fmt.Sprintf("%x", md5.Sum(body)) }

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil || s.intercept != nil && s.intercept(w, r) {
		return
	}
	w.Header().Set("Content-Type", "application/xml")
	name, ours := strings.CutPrefix(r.URL.Path, s.path+"/")
	object, exists := s.objects[name]
	switch code, query := checkSignature(r, body), r.URL.Query(); {
	case code != "":
		refuse(w, http.StatusForbidden, code)
	case r.Header.Get("X-Amz-Security-Token") != s.token:
		refuse(w, http.StatusForbidden, "InvalidToken")
	case !ours:
		refuse(w, http.StatusNotFound, "NoSuchBucket")
	case query.Has("list-type"):
		s.list(w, strings.TrimSuffix(name, "/")+"/", query)
	case query.Has("uploads"):
		s.begun++
		s.uploads[strconv.Itoa(s.begun)] = map[int][]byte{}
		fmt.Fprintf(w, "<InitiateMultipartUploadResult><UploadId>%d</UploadId></InitiateMultipartUploadResult>", s.begun)
	case query.Has("uploadId"):
		s.multipart(w, r, name, body)
	case r.Method == http.MethodPut:
		s.objects[name] = body
		w.Header().Set("ETag", strconv.Quote(etag(body)))
	case r.Method == http.MethodDelete:
		delete(s.objects, name)
		w.WriteHeader(http.StatusNoContent)
	case !exists:
		refuse(w, http.StatusNotFound, "NoSuchKey")
	default:
		http.ServeContent(w, r, "", time.Now(), bytes.NewReader(object))
	}
}

func (s *Server) multipart(w http.ResponseWriter, r *http.Request, name string, body []byte) {
	id := r.URL.Query().Get("uploadId")
	parts := s.uploads[id]
	switch number, _ := strconv.Atoi(r.URL.Query().Get("partNumber")); {
	case parts == nil:
		refuse(w, http.StatusNotFound, "NoSuchUpload")
	case r.Method == http.MethodDelete:
		delete(s.uploads, id)
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodPost:
		object, code := assemble(parts, body)
		if code != "" {
			refuse(w, http.StatusBadRequest, code)
			return
		}
		s.objects[name] = object
		delete(s.uploads, id)
		bucket, _, _ := strings.Cut(name, "/")
		fmt.Fprintf(w, "<CompleteMultipartUploadResult><Bucket>%s</Bucket></CompleteMultipartUploadResult>", bucket)
	case number < 1 || number > 10_000:
		refuse(w, http.StatusBadRequest, "InvalidArgument")
	default:
		parts[number] = body
		w.Header().Set("ETag", strconv.Quote(etag(body)))
	}
}

// assemble joins the parts that a request lists, or returns the code of a refusal.
func assemble(parts map[int][]byte, request []byte) (object []byte, code string) {
	var listed struct {
		Part []struct {
			PartNumber int
			ETag       string
		}
	}
	if xml.Unmarshal(request, &listed) != nil || len(listed.Part) == 0 {
		return nil, "MalformedXML"
	}
	for i, p := range listed.Part {
		switch part, ok := parts[p.PartNumber]; {
		case !ok || strings.Trim(p.ETag, `"`) != etag(part):
			return nil, "InvalidPart"
		case i > 0 && p.PartNumber <= listed.Part[i-1].PartNumber:
			return nil, "InvalidPartOrder"
		case i < len(listed.Part)-1 && len(part) < minPartBytes:
			return nil, "EntityTooSmall"
		default:
			object = append(object, part...)
		}
	}
	return object, ""
}

func (s *Server) list(w http.ResponseWriter, bucket string, query url.Values) {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(s.objects)), func(name string) bool {
		return !strings.HasPrefix(name, bucket+query.Get("prefix")) || name <= query.Get("continuation-token")
	})
	io.WriteString(w, "<ListBucketResult>")
	if len(names) > pageSize {
		names = names[:pageSize]
		fmt.Fprintf(w, "<IsTruncated>true</IsTruncated><NextContinuationToken>%s</NextContinuationToken>", names[pageSize-1])
	}
	for _, name := range names {
		fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", strings.TrimPrefix(name, bucket), len(s.objects[name]))
	}
	io.WriteString(w, "</ListBucketResult>")
}
