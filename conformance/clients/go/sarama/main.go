// The sarama agent.
package main

import (
	"errors"
	"fmt"
	"os"
	"time"

	"conformance"

	"github.com/IBM/sarama"
)

const maxBytes = 16 << 20

var producers = map[string]sarama.SyncProducer{}

func normalizeError(err error) error {
	var batch sarama.ProducerErrors
	if errors.As(err, &batch) && len(batch) > 0 {
		return normalizeError(batch[0].Err)
	}
	var code sarama.KError
	if errors.As(err, &code) {
		return fmt.Errorf("kafka error %d", int16(code))
	}
	return err
}

func settings() *sarama.Config {
	config := sarama.NewConfig()
	config.Version = sarama.MaxVersion
	config.Metadata.Retry.Max, config.Metadata.Retry.Backoff = 100, 100*time.Millisecond
	secure(config)
	return config
}

func producer(r *conformance.Request) (sarama.SyncProducer, error) {
	if client, ok := producers[r.ProducerKey()]; ok {
		return client, nil
	}
	config := settings()
	config.Producer.RequiredAcks = map[string]sarama.RequiredAcks{
		"0":   sarama.NoResponse,
		"1":   sarama.WaitForLocal,
		"all": sarama.WaitForAll,
	}[r.Acks]
	config.Producer.Compression = map[string]sarama.CompressionCodec{
		"none": sarama.CompressionNone, "gzip": sarama.CompressionGZIP, "snappy": sarama.CompressionSnappy,
		"lz4": sarama.CompressionLZ4, "zstd": sarama.CompressionZSTD,
	}[r.Codec]
	config.Producer.Idempotent = r.Idempotent
	config.Producer.Transaction.ID = r.TransactionalID
	if r.Idempotent {
		config.Net.MaxOpenRequests = 1
	}
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.MaxMessageBytes = maxBytes
	config.Producer.Flush.Frequency = 20 * time.Millisecond
	config.Producer.Return.Successes = true
	config.Producer.Retry.Max, config.Producer.Retry.Backoff = 100, 100*time.Millisecond
	client, err := sarama.NewSyncProducer([]string{os.Args[1]}, config)
	if err == nil {
		producers[r.ProducerKey()] = client
	}
	return client, err
}

func encoder(data []byte) sarama.Encoder {
	if data == nil {
		return nil
	}
	return sarama.ByteEncoder(data)
}

func produce(r *conformance.Request) (any, error) {
	client, err := producer(r)
	if err != nil {
		return nil, normalizeError(err)
	}
	var messages []*sarama.ProducerMessage
	for _, item := range r.Records() {
		message := &sarama.ProducerMessage{
			Topic:     r.Topic,
			Partition: item.Partition,
			Key:       encoder(item.Key),
			Value:     encoder(item.Value),
		}
		for _, h := range item.Headers {
			message.Headers = append(message.Headers, sarama.RecordHeader{Key: []byte(h.Key), Value: h.Value})
		}
		if item.Timestamp != nil {
			message.Timestamp = time.UnixMilli(*item.Timestamp)
		}
		messages = append(messages, message)
	}
	if err := client.SendMessages(messages); err != nil {
		return nil, normalizeError(err)
	}
	offsets := []int64{}
	if r.Acks != "0" {
		for _, message := range messages {
			offsets = append(offsets, message.Offset)
		}
	}
	return map[string]any{"offsets": offsets}, nil
}

func consume(r *conformance.Request) (any, error) {
	config := settings()
	config.Consumer.MaxWaitTime = 100 * time.Millisecond
	config.Consumer.Fetch.Default, config.Consumer.Fetch.Max = maxBytes, 4*maxBytes
	config.Consumer.Return.Errors = true
	if r.Isolation == "read_committed" {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	client, err := sarama.NewConsumer([]string{os.Args[1]}, config)
	if err != nil {
		return nil, normalizeError(err)
	}
	defer client.Close()
	messages, failures := make(chan *sarama.ConsumerMessage), make(chan error)
	done := make(chan struct{})
	defer close(done)
	for _, p := range r.Partitions {
		part, err := client.ConsumePartition(r.Topic, p, conformance.ParsePosition(r.From))
		if errors.Is(err, sarama.ErrOffsetOutOfRange) && r.Reset == "earliest" {
			part, err = client.ConsumePartition(r.Topic, p, sarama.OffsetOldest)
		}
		if err != nil {
			return nil, normalizeError(err)
		}
		defer part.AsyncClose()
		go func() {
			for {
				select {
				case message, open := <-part.Messages():
					if !open {
						return
					}
					select {
					case messages <- message:
					case <-done:
						return
					}
				case failed := <-part.Errors():
					select {
					case failures <- failed:
					case <-done:
						return
					}
				case <-done:
					return
				}
			}
		}()
	}
	limit := time.After(time.Duration(r.TimeoutMs) * time.Millisecond)
	var records []conformance.Record
	for len(records) < r.Count {
		select {
		case item := <-messages:
			timestamp := item.Timestamp.UnixMilli()
			record := conformance.Record{
				Partition: item.Partition,
				Offset:    item.Offset,
				Timestamp: &timestamp,
				Key:       item.Key,
				Value:     item.Value,
			}
			for _, h := range item.Headers {
				record.Headers = append(record.Headers, conformance.Header{Key: string(h.Key), Value: h.Value})
			}
			records = append(records, record)
		case err := <-failures:
			return nil, normalizeError(err)
		case <-limit:
			return conformance.Rows(records), nil
		}
	}
	return conformance.Rows(records), nil
}

func offsets(r *conformance.Request) (any, error) {
	client, err := sarama.NewClient([]string{os.Args[1]}, settings())
	if err != nil {
		return nil, normalizeError(err)
	}
	defer client.Close()
	offset, err := client.GetOffset(r.Topic, r.Partition, conformance.ParsePosition(r.At))
	if err != nil {
		return nil, normalizeError(err)
	}
	return map[string]any{"offset": offset}, nil
}

func main() {
	operations := conformance.Members(join)
	operations["produce"], operations["consume"], operations["offsets"] = produce, consume, offsets
	operations["authenticate"] = authenticate
	conformance.AddAdminOperations(operations, openAdmin)
	conformance.AddTransactionOperations(operations, openTransactional, normalizeError)
	conformance.Serve(operations)
}
