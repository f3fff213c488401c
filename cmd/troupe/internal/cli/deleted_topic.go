package cli

import (
	"context"
	"errors"
	"regexp"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

// deletedTopicError wraps the error for an unknown topic that can be undeleted.
type deletedTopicError struct {
	error
	topic string
}

// Unwrap returns the original error.
func (e deletedTopicError) Unwrap() error { return e.error }

// missingTopic matches the broker's message for an unknown topic, but not for an unknown partition,
// which has the same code.
var missingTopic = regexp.MustCompile(`topic "([^"]+)"[^"]*: the topic does not exist`)

// deletedLookupTimeout limits how long better advice can delay an error.
const deletedLookupTimeout = 3 * time.Second

// markDeletedTopic returns a deletedTopicError if err is about a topic that the cluster still keeps.
// The usual advice, to create the topic, would take its name.
func markDeletedTopic(ctx context.Context, broker *client.Client, err error) error {
	if !errors.Is(err, protocol.CodeUnknownTopic) {
		return err
	}
	match := missingTopic.FindStringSubmatch(err.Error())
	if match == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, deletedLookupTimeout)
	defer cancel()
	if kept, listErr := broker.ListDeletedTopics(ctx, match[1]); listErr != nil || len(kept.Topics) == 0 {
		return err
	}
	return deletedTopicError{err, match[1]}
}
