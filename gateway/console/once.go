package console

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"sync"
	"time"
)

// Limits of the memory of submitted forms.
const (
	maxSubmissions = 10_000
	maxAnswerBytes = 8 << 20 // of all answers
	maxAnswerAge   = 15 * time.Minute
	// maxFormTime bounds the work for a form, which continues when its browser leaves.
	maxFormTime = 2 * time.Minute
)

// submissions makes a form take effect once. A double click or a reload gets the first answer again, which
// may have the only copy of a password or of an undo command.
type submissions struct {
	mu    sync.Mutex
	byKey map[submissionKey]*submission
	order []*submission // oldest first
	bytes int           // of the answers
}

// submissionKey identifies a form's contents, its page and its browser; see visit.submissionKey.
type submissionKey [sha256.Size]byte

type submission struct {
	key    submissionKey
	began  time.Time
	done   chan struct{} // closed by finish
	answer *recorder     // nil before that, and once it is dropped; guarded by submissions.mu
}

// find returns the submission with a key, or nil.
func (s *submissions) find(key submissionKey) *submission {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byKey[key]
}

// begin returns the submission with a key. If it is the first, the caller must finish it.
func (s *submissions) begin(key submissionKey) (one *submission, first bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if one = s.byKey[key]; one != nil {
		return one, false
	}
	if len(s.order) == maxSubmissions {
		s.dropAnswer(s.order[0])
		s.forget(s.order[0])
		s.order = s.order[1:]
	}
	one = &submission{key: key, began: time.Now(), done: make(chan struct{})}
	s.byKey[key], s.order = one, append(s.order, one)
	return one, true
}

// finish hands the answer to the repeats that wait for it. Later ones get it too, unless mayRetry is set.
func (s *submissions) finish(one *submission, answer *recorder, mayRetry bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer close(one.done)
	if s.byKey[one.key] != one {
		return // newer ones have displaced it
	}
	if mayRetry {
		s.forget(one)
	}
	one.answer, s.bytes = answer, s.bytes+answer.Cap()
	for _, old := range s.order {
		if s.bytes <= maxAnswerBytes && time.Since(old.began) <= maxAnswerAge {
			break
		}
		s.dropAnswer(old)
	}
}

func (s *submissions) forget(one *submission) {
	if s.byKey[one.key] == one {
		delete(s.byKey, one.key)
	}
}

func (s *submissions) dropAnswer(one *submission) {
	if one.answer != nil {
		one.answer, s.bytes = nil, s.bytes-one.answer.Cap()
	}
}

// answerOf returns the answer of a finished submission, or nil if it is no longer kept.
func (s *submissions) answerOf(one *submission) *recorder {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(one.began) > maxAnswerAge {
		s.dropAnswer(one)
	}
	return one.answer
}

// submissionKey returns the key of the request's form. Its field "once" is a random value that only one
// page has, so no other client can ask for the answer. ok is false without that field, as from a script.
func (v *visit) submissionKey() (key submissionKey, ok bool) {
	if v.r.PostForm.Get("once") == "" {
		return key, false
	}
	return sha256.Sum256(fmt.Appendf(nil, "%q %q %q %s", v.cookieValue(cookie(v.broker)), v.r.Header.Get("Authorization"),
		v.r.URL.RequestURI(), v.r.PostForm.Encode())), true
}

// runOnce runs a page, unless the request repeats a form.
func (v *visit) runOnce(p page) {
	key, ok := v.submissionKey()
	if !ok {
		v.run(p)
		return
	}
	one, first := v.submissions.begin(key)
	if !first {
		v.repeatAnswer(one)
		return
	}
	// A second click cancels this request, and waits for its answer.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(v.r.Context()), maxFormTime)
	defer cancel()
	browser, answer := v.w, &recorder{header: http.Header{}}
	v.w, v.r = answer, v.r.WithContext(ctx)
	func() {
		defer func() { v.submissions.finish(one, answer, answer.status >= http.StatusBadRequest && !v.uncertain) }()
		if v.run(p); ctx.Err() != nil && answer.status == 0 && answer.Len() == 0 {
			v.uncertain = true
			v.fail(http.StatusServiceUnavailable, mayHaveTakenEffect, "The broker did not finish within "+span(maxFormTime)+".")
		}
	}()
	answer.copyTo(browser)
}

// repeatAnswer sends the answer to an earlier submission, when that has finished.
func (v *visit) repeatAnswer(one *submission) {
	select {
	case <-one.done:
	case <-v.r.Context().Done():
		return
	}
	if answer := v.submissions.answerOf(one); answer != nil {
		answer.copyTo(v.w)
		return
	}
	v.fail(http.StatusConflict, "Form already sent", "It was not applied again, and its result is no longer kept. "+
		"To repeat it, open its page again.")
}

// copyTo sends the recorded response.
func (r *recorder) copyTo(w http.ResponseWriter) {
	maps.Copy(w.Header(), r.header.Clone())
	if r.status != 0 {
		w.WriteHeader(r.status)
	}
	_, _ = w.Write(r.Bytes()) // the browser may be gone
}
