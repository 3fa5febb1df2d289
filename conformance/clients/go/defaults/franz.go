package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

func produceWithFranz(ctx context.Context) error {
	producer, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	if err != nil {
		return err
	}
	defer producer.Close()

	for value := range values() {
		producer.Produce(ctx, &kgo.Record{Topic: topic, Key: value, Value: value}, func(_ *kgo.Record, err error) {
			if err == nil {
				reportAcknowledged(value)
			}
		})
	}
	return producer.Flush(ctx)
}

func consumeWithFranz(ctx context.Context) error {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic))
	if err != nil {
		return err
	}
	defer consumer.Close()

	for ctx.Err() == nil {
		for record := range consumer.PollFetches(ctx).RecordsAll() {
			reportReceived(int(record.Partition), record.Value)
		}
	}
	return nil
}
