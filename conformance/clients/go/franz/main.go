// The franz-go agent.
package main

import (
	"context"
	"errors"
	"os"
	"time"

	"conformance"
	"conformance/securekgo"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const maxBytes = 16 << 20

var producers = map[string]*kgo.Client{}

func normalizeError(err error) error {
	var kafkaErr *kerr.Error
	if errors.As(err, &kafkaErr) {
		return errors.New(kafkaErr.Message)
	}
	return err
}

func producer(r *conformance.Request) (*kgo.Client, error) {
	if client, ok := producers[r.ProducerKey()]; ok {
		return client, nil
	}
	acks := map[string]kgo.Acks{"0": kgo.NoAck(), "1": kgo.LeaderAck(), "all": kgo.AllISRAcks()}[r.Acks]
	codec := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}[r.Codec]
	options := []kgo.Opt{
		kgo.SeedBrokers(os.Args[1]),
		kgo.RequiredAcks(acks),
		kgo.ProducerBatchCompression(codec),
		kgo.ProducerBatchMaxBytes(maxBytes),
		kgo.BrokerMaxWriteBytes(4 * maxBytes),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(20 * time.Millisecond),
		kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(50),
	}
	if !r.Idempotent {
		options = append(options, kgo.DisableIdempotentWrite())
	}
	client, err := securekgo.NewClient(options...)
	producers[r.ProducerKey()] = client
	return client, err
}

func produce(r *conformance.Request) (any, error) {
	client, err := producer(r)
	if err != nil {
		return nil, err
	}
	var records []*kgo.Record
	for _, item := range r.Records() {
		record := &kgo.Record{Topic: r.Topic, Partition: item.Partition, Key: item.Key, Value: item.Value}
		for _, h := range item.Headers {
			record.Headers = append(record.Headers, kgo.RecordHeader{Key: h.Key, Value: h.Value})
		}
		if item.Timestamp != nil {
			record.Timestamp = time.UnixMilli(*item.Timestamp)
		}
		records = append(records, record)
	}
	// Use a context timeout, because `RecordDeliveryTimeout` is measured from the record's timestamp.
	ctx, stop := context.WithTimeout(context.Background(), 40*time.Second)
	defer stop()
	results := client.ProduceSync(ctx, records...)
	if err := results.FirstErr(); err != nil {
		return nil, normalizeError(err)
	}
	offsets := []int64{}
	if r.Acks != "0" {
		for _, record := range records {
			offsets = append(offsets, record.Offset)
		}
	}
	return map[string]any{"offsets": offsets}, nil
}

func consume(r *conformance.Request) (any, error) {
	from, reset := conformance.ParsePosition(r.From), kgo.NoResetOffset()
	if r.Reset == "earliest" {
		reset = kgo.NewOffset().AtStart()
	}
	start := kgo.NewOffset().At(from)
	if from == -2 {
		start = kgo.NewOffset().AtStart()
	} else if from == -1 {
		start = kgo.NewOffset().AtEnd()
	}
	partitions := map[int32]kgo.Offset{}
	for _, p := range r.Partitions {
		partitions[p] = start
	}
	isolation := kgo.ReadUncommitted()
	if r.Isolation == "read_committed" {
		isolation = kgo.ReadCommitted()
	}
	client, err := securekgo.NewClient(
		kgo.SeedBrokers(os.Args[1]),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{r.Topic: partitions}),
		kgo.ConsumeResetOffset(reset),
		kgo.FetchIsolationLevel(isolation),
		kgo.FetchMaxPartitionBytes(maxBytes),
		kgo.FetchMaxBytes(4*maxBytes),
		kgo.FetchMaxWait(100*time.Millisecond),
		kgo.BrokerMaxReadBytes(6*maxBytes),
	)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, stop := context.WithTimeout(context.Background(), time.Duration(r.TimeoutMs)*time.Millisecond)
	defer stop()
	var records []conformance.Record
	for len(records) < r.Count && ctx.Err() == nil {
		fetches := client.PollRecords(ctx, r.Count-len(records))
		for _, failed := range fetches.Errors() {
			if ctx.Err() == nil {
				return nil, normalizeError(failed.Err)
			}
		}
		fetches.EachRecord(func(item *kgo.Record) {
			timestamp := item.Timestamp.UnixMilli()
			record := conformance.Record{
				Partition: item.Partition,
				Offset:    item.Offset,
				Timestamp: &timestamp,
				Key:       item.Key,
				Value:     item.Value,
			}
			for _, h := range item.Headers {
				record.Headers = append(record.Headers, conformance.Header{Key: h.Key, Value: h.Value})
			}
			records = append(records, record)
		})
	}
	return conformance.Rows(records), nil
}

func offsets(r *conformance.Request) (any, error) {
	client, err := securekgo.NewClient(kgo.SeedBrokers(os.Args[1]))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	admin, ctx := kadm.NewClient(client), context.Background()
	var listed kadm.ListedOffsets
	switch at := conformance.ParsePosition(r.At); at {
	case -2:
		listed, err = admin.ListStartOffsets(ctx, r.Topic)
	case -1:
		listed, err = admin.ListEndOffsets(ctx, r.Topic)
	default:
		listed, err = admin.ListOffsetsAfterMilli(ctx, at, r.Topic)
	}
	if err != nil {
		return nil, normalizeError(err)
	}
	result, _ := listed.Lookup(r.Topic, r.Partition)
	if result.Err != nil {
		return nil, normalizeError(result.Err)
	}
	return map[string]any{"offset": result.Offset, "timestamp": result.Timestamp}, nil
}

func main() {
	operations := conformance.Members(join)
	operations["produce"], operations["consume"], operations["offsets"] = produce, consume, offsets
	conformance.AddAdminOperations(operations, openAdmin)
	conformance.AddTransactionOperations(operations, openTransactional, normalizeError)
	conformance.Serve(operations)
}
