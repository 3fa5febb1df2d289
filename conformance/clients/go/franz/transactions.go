package main

import (
	"context"
	"errors"
	"os"
	"time"

	"conformance"
	"conformance/securekgo"

	"github.com/twmb/franz-go/pkg/kgo"
)

// openTransactional returns a group session if the request names a group, because franz-go cannot add arbitrary offsets
// to a transaction. It adds only the offsets of records that the session has consumed.
func openTransactional(r *conformance.Request) (conformance.TransactionalProducer, error) {
	options := []kgo.Opt{
		kgo.SeedBrokers(os.Args[1]),
		kgo.TransactionalID(r.TransactionalID),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
	}
	if r.Group != "" {
		session, err := kgo.NewGroupTransactSession(
			append(options, kgo.ConsumerGroup(r.Group), kgo.ConsumeTopics(r.Topic))...)
		if err != nil {
			return nil, err
		}
		return groupSession{session}, register(r, session.Client())
	}
	client, err := securekgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	return transactional{client}, register(r, client)
}

// register makes the client available to produce requests, and sends InitProducerId.
func register(r *conformance.Request, client *kgo.Client) error {
	producers[r.ProducerKey()] = client
	_, _, err := client.ProducerID(context.Background())
	return err
}

type transactional struct{ client *kgo.Client }

func (t transactional) Begin() error { return t.client.BeginTransaction() }
func (t transactional) Commit() error {
	return t.client.EndTransaction(context.Background(), kgo.TryCommit)
}
func (t transactional) Abort() error {
	return t.client.EndTransaction(context.Background(), kgo.TryAbort)
}

func (t transactional) SendOffsets(string, string, int64) error {
	return errors.New("the producer was initialized without a group")
}

type groupSession struct{ *kgo.GroupTransactSession }

// SendOffsets consumes the records below offset. On commit, the session adds its position to the transaction.
func (s groupSession) SendOffsets(_, _ string, offset int64) error {
	ctx, stop := context.WithTimeout(context.Background(), 30*time.Second)
	defer stop()
	for next := int64(0); next < offset; {
		fetches := s.PollRecords(ctx, 1)
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(record *kgo.Record) { next = record.Offset + 1 })
	}
	return nil
}

func (s groupSession) Commit() error {
	committed, err := s.End(context.Background(), kgo.TryCommit)
	if err == nil && !committed {
		return errors.New("the session aborted the transaction")
	}
	return err
}

func (s groupSession) Abort() error {
	_, err := s.End(context.Background(), kgo.TryAbort)
	return err
}
