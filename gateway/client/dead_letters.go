package client

import (
	"context"
	"iter"
	"slices"

	"troupe/gateway/protocol"
)

// A DeadLetter describes a record that a queue has rejected or exhausted. See package protocol for
// its fields.
type DeadLetter = protocol.DeadLetter

// DeadLetterOptions are the options of [Client.DeadLetters].
type DeadLetterOptions struct {
	// Missing is the choice for which each dead letter's Outcome is computed.
	Missing Missing
	// ValueBytes is the length to which keys and values are truncated, up to 1 MiB. With 0, only their
	// sizes are returned.
	ValueBytes int
}

// DeadLetters yields the dead letters of a queue that no redrive has covered, with what a redrive
// would do with each. They are ordered by their position in the dead-letter topic, and exclude those
// that are written after the call. An error ends the sequence.
//
// For a queue without a dead-letter topic, it yields the exhausted records that the queue keeps, ordered
// by topic, partition and offset.
//
// Error codes: UNKNOWN_QUEUE.
func (c *Client) DeadLetters(ctx context.Context, queue string, o DeadLetterOptions) iter.Seq2[DeadLetter, error] {
	return func(yield func(DeadLetter, error) bool) {
		req := &protocol.ListDeadLettersRequest{
			Queue: queue, Missing: o.Missing, ValueBytes: int32(max(0, min(o.ValueBytes, protocol.MaxDeadLetterBytes))),
		}
		for {
			resp := new(protocol.ListDeadLettersResponse)
			if err := c.cluster.query(ctx, "list dead letters of queue "+queue, req, resp); err != nil {
				yield(DeadLetter{}, err)
				return
			}
			for _, l := range resp.Letters {
				if !yield(l, nil) {
					return
				}
			}
			if resp.Done {
				return
			}
			req.Cursor = resp.Cursor
		}
	}
}

// RedriveLetters is like [Client.RedriveQueue], but covers only the given dead letters. It uses only
// their LetterTopicID, LetterPartition and LetterOffset, and ignores those that a redrive has already
// covered. Later redrives skip the given dead letters, and still cover all others.
func (c *Client) RedriveLetters(ctx context.Context, queue string, letters []DeadLetter,
	missing Missing) (RedriveResult, error) {
	total, _, err := c.redriveLetters(ctx, protocol.RedriveLettersRequest{Queue: queue, Missing: missing}, letters)
	return total, err
}

// DiscardLetters makes [Client.DeadLetters] and all redrives skip the given dead letters. They stay
// in their topic. It returns how many were discarded, even if there is an error.
func (c *Client) DiscardLetters(ctx context.Context, queue string, letters []DeadLetter) (int64, error) {
	_, n, err := c.redriveLetters(ctx, protocol.RedriveLettersRequest{Queue: queue, Discard: true}, letters)
	return n, err
}

func (c *Client) redriveLetters(ctx context.Context, req protocol.RedriveLettersRequest,
	letters []DeadLetter) (total RedriveResult, discarded int64, err error) {
	action := "redrive queue " + req.Queue
	if req.Discard {
		action = "discard dead letters of queue " + req.Queue
	}
	for ranges := range slices.Chunk(protocol.LetterRanges(letters), protocol.MaxLetterRanges) {
		for req.Cursor = ranges; len(req.Cursor) > 0; {
			resp := new(protocol.RedriveLettersResponse)
			if err := c.cluster.callWithRetry(ctx, action, &req, resp, retryIfNotDone); err != nil {
				return total, discarded, err
			}
			total.add(&resp.RedriveQueueResponse)
			discarded += resp.Discarded
			if resp.Err != nil {
				return total, discarded, wrapError(action, resp.Err)
			}
			req.Cursor = resp.Cursor
		}
	}
	return total, discarded, nil
}
