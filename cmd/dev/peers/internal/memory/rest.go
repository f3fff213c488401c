package memory

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
)

const jobsPerRequest = 100

func (b *broker) recordsURL(d dataset, n int) string {
	return fmt.Sprintf("%s/v1/topics/%s/records?partition=%d", b.rest, d.topic, d.partition(n))
}

func httpWriter(d dataset, format, encoding string, body func() []byte) connector {
	return func(_ context.Context, b *broker, n int) (step, error) {
		return b.repeatCall(request{b.recordsURL(d, n) + "&format=" + format, body(), http.Header{"Content-Encoding": {encoding}}}, discard), nil
	}
}

func pageReader(d dataset) connector {
	return func(_ context.Context, b *broker, n int) (step, error) {
		return b.repeatCall(request{url: b.recordsURL(d, n)}, discardLarge), nil
	}
}

func eventReader(d dataset) connector {
	return func(_ context.Context, b *broker, n int) (step, error) {
		return b.repeatCall(request{url: b.recordsURL(d, n), header: http.Header{"Accept": {"text/event-stream"}}}, awaitLargeEvent), nil
	}
}

// awaitLargeEvent reads a stream until it has had a large record or an error. It keeps no long line.
func awaitLargeEvent(body io.Reader) error {
	lines, length, failed := bufio.NewReaderSize(body, 32<<10), 0, false
	for {
		part, err := lines.ReadSlice('\n')
		length += len(part)
		switch data, isData := bytes.CutPrefix(part, []byte("data:")); {
		case errors.Is(err, bufio.ErrBufferFull):
			continue
		case err == io.EOF:
			return retriable(errors.New("the stream ended without a record"))
		case err != nil:
			return err
		case length >= largeBytes:
			return nil
		case failed && isData:
			return eventError(bytes.TrimSpace(data))
		}
		length, failed = 0, failed || string(part) == "event: error\n"
	}
}

func eventError(data []byte) error {
	var body struct {
		Code int `json:"error_code"`
	}
	err := fmt.Errorf("error event: %.200s", data)
	if json.Unmarshal(data, &body) == nil && retriableStatus(body.Code, true) {
		return retriable(err)
	}
	return err
}

// httpWorker acquires and accepts jobs.
func httpWorker(d dataset) connector {
	type ack struct {
		Receipt string `json:"receipt"`
		Type    string `json:"type"`
	}
	return func(_ context.Context, b *broker, n int) (step, error) {
		queue := b.rest + "/v1/queues/" + d.queue(n)
		acquire := request{url: fmt.Sprintf("%s/acquire?limit=%d&wait=5", queue, jobsPerRequest), body: []byte{}}
		return func(ctx context.Context) error {
			var page struct {
				Records []ack `json:"records"`
			}
			if err := b.call(ctx, acquire, func(body io.Reader) error { return json.UnmarshalRead(body, &page) }); err != nil {
				return err
			}
			if len(page.Records) == 0 {
				return errEmpty
			}
			for i := range page.Records {
				page.Records[i].Type = "accept"
			}
			body, err := json.Marshal(map[string][]ack{"acks": page.Records})
			if err != nil {
				return err
			}
			return b.call(ctx, request{queue + "/acknowledge", body, http.Header{"Content-Type": {"application/json"}}}, discard)
		}, nil
	}
}
