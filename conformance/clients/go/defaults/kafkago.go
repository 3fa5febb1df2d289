package main

import (
	"context"
	"log"
	"sync"

	"github.com/segmentio/kafka-go"
)

// A commit waits for the coordinator, so one for each record would not keep up with the producers.
const recordsPerCommit = 100

// produceWithKafkaGo reports nothing, because a Writer's default is acks=0.
func produceWithKafkaGo(ctx context.Context) error {
	writer := &kafka.Writer{Addr: kafka.TCP(brokers...), Topic: topic}

	// Each write blocks until its batch is sent, which takes a second.
	var writes sync.WaitGroup
	for value := range values() {
		writes.Go(func() {
			if err := writer.WriteMessages(ctx, kafka.Message{Key: value, Value: value}); err != nil {
				log.Print(err)
			}
		})
	}

	writes.Wait()
	return writer.Close()
}

// consumeWithKafkaGo does not use ReadMessage, which commits a record before the application has it.
func consumeWithKafkaGo(ctx context.Context) error {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: topic, Topic: topic})

	var uncommitted []kafka.Message
	for ctx.Err() == nil {
		message, err := reader.FetchMessage(ctx)
		if err != nil {
			log.Print(err)
			continue
		}
		reportReceived(message.Partition, message.Value)

		uncommitted = append(uncommitted, message)
		if len(uncommitted) == recordsPerCommit {
			if err := reader.CommitMessages(ctx, uncommitted...); err != nil {
				log.Print(err)
			}
			uncommitted = nil
		}
	}
	return reader.Close()
}
