package standby

import (
	"context"
	"errors"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/partitions/catalog"
)

// noteStrandedLetters adds a loss if a queue's failed jobs wait in a dead-letter topic that is not copied. The copy of
// the queue would count them as finished, and could not redrive them.
func (c queueCopier) noteStrandedLetters(ctx context.Context, q client.QueueInfo) error {
	letters := q.Settings[catalog.QueueDeadLetterTopic]
	if letters == "" {
		return nil
	}
	switch t, err := c.Target.DescribeTopic(ctx, letters); {
	case err == nil && t.Mirror == protocol.RestoreLoading: // its own cut-over follows
		return nil
	case err != nil && !errors.Is(err, protocol.CodeUnknownTopic):
		return err
	}
	for l, err := range c.Source.DeadLetters(ctx, q.Queue, client.DeadLetterOptions{}) {
		// Letters that cannot be listed may exist, but must not hold up the copy of the queue.
		if err != nil && !errors.Is(err, protocol.CodeUnknownTopic) || c.mirrored[l.Topic] && l.LetterTopicID == 0 {
			mirror.Addf(&c.Losses, "the dead letters of queue %q are not copied, because topic %s is not selected, or is cut "+
				"over already; select it, or redrive or discard them in the source", q.Queue, letters)
			break
		}
	}
	return nil
}
