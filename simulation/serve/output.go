package serve

import (
	"bytes"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
)

const (
	// maxLineBytes is the length at which a line is split.
	maxLineBytes = 64 << 10
	// maxDrainBytes bounds one drain, so that a process that never stops writing cannot prolong it. A
	// pipe holds no more.
	maxDrainBytes = 1 << 20
)

// A lineReader reads the lines of a pipe as they arrive. Any goroutine can also drain it, and so
// wait for everything that has been written so far.
type lineReader struct {
	pipe *os.File
	raw  syscall.RawConn
	line func(string) // called under mu
	// ended is closed once all writers have closed the pipe, or close was called.
	ended chan struct{}

	mu      sync.Mutex // guards the fields below
	buffer  [32 << 10]byte
	partial []byte
}

// newLineReader returns a reader and the end of its pipe to write to, which the caller must close.
func newLineReader(line func(string)) (*lineReader, *os.File, error) {
	pipe, w, err := os.Pipe() // its reads never block a thread
	if err != nil {
		return nil, nil, err
	}
	r := &lineReader{pipe: pipe, line: line, ended: make(chan struct{})}
	r.raw, _ = pipe.SyscallConn() // fails only for a nil file
	go func() {
		defer close(r.ended)
		for atEnd := false; !atEnd; {
			err := r.raw.Read(func(fd uintptr) (ready bool) {
				var empty bool
				empty, atEnd = r.read(fd)
				return !empty
			})
			atEnd = atEnd || err != nil
		}
	}()
	return r, w, nil
}

// read passes on the lines that are in the pipe. It reports whether it stopped because the pipe is
// empty for now, or because it has ended.
func (r *lineReader) read(fd uintptr) (empty, atEnd bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for total := 0; total < maxDrainBytes; {
		n, err := syscall.Read(int(fd), r.buffer[:])
		switch {
		case err == syscall.EINTR:
			continue
		case err == syscall.EAGAIN:
			return true, false
		case err != nil || n == 0:
			return false, true
		}
		total += n
		r.split(r.buffer[:n])
	}
	return false, false
}

func (r *lineReader) split(b []byte) {
	for len(b) > 0 {
		text, rest, complete := bytes.Cut(b, []byte("\n"))
		if r.partial, b = append(r.partial, text...), rest; complete || len(r.partial) >= maxLineBytes {
			r.flush()
		}
	}
}

func (r *lineReader) flush() {
	r.line(strings.TrimSuffix(string(r.partial), "\r"))
	r.partial = r.partial[:0]
}

// drain returns when all complete lines that were written before the call have been passed on.
func (r *lineReader) drain() {
	_ = r.raw.Control(func(fd uintptr) { r.read(fd) }) // fails only after close
}

// close drains and closes the pipe. A last line without a newline counts only if complete is set,
// because a kill can cut "17" down to "1".
func (r *lineReader) close(complete bool) {
	r.drain()
	r.pipe.Close()
	<-r.ended
	r.mu.Lock()
	defer r.mu.Unlock()
	if complete && len(r.partial) > 0 {
		r.flush()
	}
}

// A report says that a record was processed.
type report struct {
	topic, group string
	partition    int32
	offset       int64
}

const reportWord = "processed"

// gluedReport matches where two reports meet, if two threads have each written one before its newline.
var gluedReport = regexp.MustCompile(`(\S)(` + reportWord + ` \S+ \d+ \d)`)

// parseReports parses a line of the form "processed TOPIC PARTITION OFFSET [GROUP]". It returns nil
// for any other line.
func parseReports(line string) (reports []report) {
	line = strings.TrimPrefix(line, "\ufeff")
	if r, ok := parseReport(line); ok {
		return []report{r}
	}
	if !strings.HasPrefix(line, reportWord) {
		return nil
	}
	for separated := ""; separated != line; {
		separated, line = line, gluedReport.ReplaceAllString(line, "$1\n$2")
	}
	for part := range strings.SplitSeq(line, "\n") {
		r, ok := parseReport(part)
		if !ok {
			return nil
		}
		reports = append(reports, r)
	}
	return reports
}

func parseReport(text string) (r report, ok bool) {
	words := strings.Fields(text)
	if len(words) < 4 || len(words) > 5 || words[0] != reportWord {
		return report{}, false
	}
	partition, partitionErr := strconv.ParseInt(words[2], 10, 32)
	offset, offsetErr := strconv.ParseInt(words[3], 10, 64)
	r = report{topic: words[1], partition: int32(partition), offset: offset}
	if len(words) == 5 {
		r.group = words[4]
	}
	return r, partitionErr == nil && offsetErr == nil
}
