package queueing

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"troupe/actors/internal/env"
	"troupe/actors/internal/tiering"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// letterWriters is the state of dead letters in one instance of a partition.
type letterWriters struct {
	// byQueue has the queues that have had dead letters in the present term.
	byQueue map[queues.ID]*letterWriter
	// producing counts the batches in flight. A stopping partition waits for them, or they would be
	// written again after the restart.
	producing int
}

// letterWriter writes the dead letters of one queue in one leadership term, one batch per job:
//
//	check the topic ──► get a producer ID ──► build on the pool ──► produce ──► DeadLettersDone
//
// It is an idempotent producer, so a lost response duplicates no dead letter. A change of this
// partition's leader still can. Any failure ends the job, and the replica retries later.
type letterWriter struct {
	term       id.Term
	generation uint64 // see queues.DeadLetters
	// producer has written sequence records to target. It is 0 until the writer has an ID.
	producer id.Producer
	target   id.Partition
	renamed  id.Timestamp // of the topic of target
	sequence int32
	// unconfirmed is the batch that target may have appended at sequence, or nil. No other batch may
	// use that sequence, because it could be dropped as a duplicate.
	unconfirmed *letterBatch

	letterProblem
}

// letterBatch is a batch with the dead letters of records, which end at through.
type letterBatch struct {
	bytes   []byte
	count   int32
	records []queues.DeadRecords
	through id.Offset
}

// restart makes the writer continue with a new producer ID.
func (w *letterWriter) restart() { w.producer, w.sequence, w.unconfirmed = 0, 0, nil }

// letterJob is one run of a queues.DeadLetters. Its methods run in the partition's actor.
type letterJob struct {
	*queues.DeadLetters
	r *Runner
	w *letterWriter
}

// writeDeadLetters starts a job of the replica's.
func (r *Runner) writeDeadLetters(job *queues.DeadLetters) {
	w, term := r.letters.byQueue[job.Queue], r.host.Replica().RaftStatus().Term
	if w == nil || w.term != term || w.generation != job.Generation {
		if r.letters.byQueue == nil {
			r.letters.byQueue = map[queues.ID]*letterWriter{}
		}
		w = &letterWriter{term: term, generation: job.Generation}
		r.letters.byQueue[job.Queue] = w
	}
	r.host.Resumer()(letterJob{job, r, w}.start) // in a later turn, because it may call the replica
}

func (j letterJob) start() {
	r, w := j.r, j.w
	state := r.services.Router.Catalog()
	topic, err := deadLetterTopic(state, j.Config)
	if err != nil {
		j.fail(err)
		return
	}
	target := id.Partition{Topic: topic.ID, Number: queues.LetterPartition(r.partition.Number, len(topic.Partitions))}
	b, renamed := w.unconfirmed, state.Renamed(topic)
	if target != w.target || renamed != w.renamed || b != nil && !slices.Equal(b.records, j.Below(b.through)) {
		w.restart()
		w.target, w.renamed = target, renamed
	}
	switch source := state.Topics.At(r.partition.Topic); {
	case source == nil:
		j.fail(fmt.Errorf("partition %v: %w", r.partition, partitions.ErrUnknownTopic))
	case w.unconfirmed != nil:
		j.produce(w.unconfirmed)
	case w.producer == 0:
		j.initProducer()
	default:
		copies, err := state.CopiesLetters(j.Config.Name, source)
		if err != nil {
			j.fail(err)
			return
		}
		j.build(source, topic.Effective(), copies)
	}
}

// deadLetterTopic returns a queue's dead-letter topic, or why it cannot be used.
func deadLetterTopic(state *catalog.State, c *queues.Config) (*catalog.Topic, error) {
	switch t := state.Topic(c.DeadLetterTopic); {
	case t == nil:
		return nil, fmt.Errorf("the topic does not exist; create it with %s=true", catalog.DeadLettersEnable)
	case t.ID < catalog.FirstUserTopic:
		return nil, errors.New("the topic is internal; choose another dead-letter topic")
	case !t.AcceptsDeadLetters():
		return nil, fmt.Errorf("the topic does not accept dead letters; set %s=true on it", catalog.DeadLettersEnable)
	case state.QueueID(c.Name, t.ID) != 0:
		return nil, errors.New("the queue reads from this topic; choose another dead-letter topic")
	case t.Restore.Mirroring():
		return nil, errors.New("the topic is a read-only mirror until `troupe migrate cutover`")
	case t.Restore.Phase == catalog.RestoreLoading:
		return nil, errors.New("the topic is being restored from a backup")
	default:
		return t, nil
	}
}

func (j letterJob) initProducer() {
	resume := j.r.host.Resumer()
	j.r.services.Router.InitProducer(func(producer id.Producer, _ int16, err error) {
		resume(func() {
			if err != nil {
				j.fail(err)
				return
			}
			j.w.producer = producer
			j.start()
		})
	})
}

// build reads the originals and builds the next batch on the pool.
func (j letterJob) build(source *catalog.Topic, settings partitions.Settings, copies bool) {
	r, producer, sequence := j.r, j.w.producer, j.w.sequence
	o := queues.LetterOptions{
		Topic: source.Name, Partition: r.partition.Number, Lend: r.services.Lend, Now: r.services.Router.Now().Time,
		MaxBatchBytes: settings.MaxBatchBytes, RequireKey: settings.RequireKey, Cluster: r.services.Router.Catalog().Cluster,
		Copy: copies, OriginalsExpire: source.InheritsExpiry(),
	}
	var b letterBatch
	r.tier.Read(&tiering.Read{Kind: env.WorkRead, Name: "dead letters", Wait: tiering.QueueWait, Work: func(log partitions.Log) error {
		o.Read = log.ReadBatches
		letters, through, err := j.Build(o)
		if err != nil {
			return err
		}
		b = letterBatch{count: int32(letters.Count()), records: j.Below(through), through: through}
		if b.bytes, err = letters.Build(producer, 0, sequence); err == nil && settings.Recompress {
			b.bytes = compressLetters(b.bytes, settings)
		}
		return err
	}, Done: func(err error) {
		switch {
		case !r.host.Running():
		case err != nil:
			r.host.NoteDamage(err)
			j.fail(err)
		default:
			j.produce(&b)
		}
	}})
}

// transcoders keeps the buffers of codecs between batches of dead letters.
var transcoders = sync.Pool{New: func() any { return new(batch.Transcoder) }}

// compressLetters applies the topic's compression.type, unless the result would be too large.
func compressLetters(plain []byte, settings partitions.Settings) []byte {
	transcoder := transcoders.Get().(*batch.Transcoder)
	defer transcoders.Put(transcoder)
	compressed, err := transcoder.Transcode(plain, settings.Compression, batch.Limits{Decompressed: len(plain)})
	if err != nil || len(compressed) > settings.MaxBatchBytes {
		return plain
	}
	return compressed
}

func (j letterJob) produce(b *letterBatch) {
	if j.r.host.LeadTerm() != uint64(j.w.term) || j.r.host.Leaving() { // the next leader writes the same dead letters
		j.r.host.Replica().Queues().DeadLettersDone(j.DeadLetters, 0, "")
		return
	}
	j.r.letters.producing++
	resume := j.r.host.Resumer()
	j.r.services.Router.Produce(j.w.target, partitions.Produce{
		Batch: b.bytes, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation, Renamed: j.w.renamed,
	}, func(a partitions.ProduceAnswer) { resume(func() { j.produced(b, a.Err) }) })
}

func (j letterJob) produced(b *letterBatch, err error) {
	w := j.w
	j.r.letters.producing--
	switch {
	case err == nil:
		w.sequence, w.unconfirmed = batch.NextSequence(w.sequence, b.count), nil
		j.r.lettersWritten(j.Queue, w)
		j.r.host.Replica().Queues().DeadLettersDone(j.DeadLetters, b.through, "")
		return
	case errors.Is(err, partitions.ErrOutcomeUnknown):
		w.unconfirmed = b
	case w.sequence != 0 && errors.Is(err, partitions.ErrUnknownProducer): // evicted while it was idle
		w.restart()
		j.start()
		return
	case !mayRetryBatch(err):
		w.restart()
	}
	j.fail(err)
}

// mayRetryBatch reports whether the same batch may succeed after it was rejected with err.
func mayRetryBatch(err error) bool {
	return !slices.ContainsFunc([]error{
		partitions.ErrBatchTooLarge, partitions.ErrInvalidBatch, partitions.ErrUnknownProducer,
		partitions.ErrOutOfOrderSequence, partitions.ErrDuplicate, partitions.ErrFencedProducer,
	}, func(permanent error) bool { return errors.Is(err, permanent) })
}

func (j letterJob) fail(err error) {
	problem := fmt.Sprintf("cannot write dead letters to topic %q: %v", j.Config.DeadLetterTopic, err)
	j.w.failed(problem, j.r.services.Broker.Now().Elapsed)
	j.r.host.Replica().Queues().DeadLettersDone(j.DeadLetters, 0, problem)
}
