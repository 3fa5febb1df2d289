package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// transactions runs o.clients producers that each commit transactions of o.records records, back to back. Latency runs
// from the beginning of a transaction to the ack of its commit. The report's "records" field counts transactions.
// Any error ends the run.
func transactions(o options) {
	latencies := histogram()
	var lock sync.Mutex
	var ready, all sync.WaitGroup
	ready.Add(o.clients)
	all.Add(o.clients)
	for c := range o.clients {
		go func() {
			defer all.Done()
			client := transactionalProducer(o, c)
			defer client.Close()
			// The first two transactions are not measured. The client opens its connections during the first, and switches to
			// the KIP-890 transaction protocol in the second.
			commitTransaction(o, client, c)
			commitTransaction(o, client, c)
			ready.Done()
			ready.Wait()
			end := time.Now().Add(time.Duration(o.seconds * float64(time.Second)))
			for begin := time.Now(); begin.Before(end); begin = time.Now() {
				commitTransaction(o, client, c)
				latency := time.Since(begin)
				lock.Lock()
				_ = latencies.RecordValue(latency.Microseconds())
				lock.Unlock()
			}
		}()
	}
	all.Wait()
	report("transactions", latencies, o.seconds, 0)
}

// transactionalProducer returns a producer that retries promptly. By default, franz-go waits up to five seconds for a
// metadata refresh after Produce fails with CONCURRENT_TRANSACTIONS, which would hide the broker's own latency.
func transactionalProducer(o options, index int) *kgo.Client {
	const backoff = 20 * time.Millisecond
	return producer(o,
		kgo.TransactionalID(fmt.Sprintf("%s-%d", o.topic, index)),
		kgo.MetadataMinAge(backoff),
		kgo.RetryBackoffFn(func(int) time.Duration { return backoff }),
		// With such a short backoff, the default retries would run out before a new cluster has created its topics.
		kgo.RequestRetries(1000),
		kgo.UnknownTopicRetries(1000),
	)
}

// commitTransaction writes o.records records to consecutive partitions, starting at firstPartition, and commits them.
func commitTransaction(o options, client *kgo.Client, firstPartition int) {
	value := make([]byte, o.size)
	records := make([]*kgo.Record, o.records)
	for i := range records {
		records[i] = &kgo.Record{Value: value, Partition: int32((firstPartition + i) % o.partitions)}
	}
	if err := client.BeginTransaction(); err != nil {
		fail(fmt.Errorf("beginning a transaction: %w", err))
	}
	if err := client.ProduceSync(context.Background(), records...).FirstErr(); err != nil {
		fail(fmt.Errorf("producing in a transaction: %w", err))
	}
	if err := client.EndTransaction(context.Background(), kgo.TryCommit); err != nil {
		fail(fmt.Errorf("committing a transaction: %w", err))
	}
}
