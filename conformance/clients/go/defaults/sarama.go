package main

import (
	"context"
	"log"
	"sync"

	"github.com/IBM/sarama"
)

func produceWithSarama(context.Context) error {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	producer, err := sarama.NewAsyncProducer(brokers, config)
	if err != nil {
		return err
	}

	var results sync.WaitGroup
	results.Go(func() {
		for message := range producer.Successes() {
			reportAcknowledged(message.Value.(sarama.ByteEncoder))
		}
	})
	results.Go(func() {
		for err := range producer.Errors() {
			log.Print(err)
		}
	})

	for value := range values() {
		encoded := sarama.ByteEncoder(value)
		producer.Input() <- &sarama.ProducerMessage{Topic: topic, Key: encoded, Value: encoded}
	}

	producer.AsyncClose()
	results.Wait()
	return nil
}

func consumeWithSarama(ctx context.Context) error {
	group, err := sarama.NewConsumerGroup(brokers, topic, sarama.NewConfig())
	if err != nil {
		return err
	}

	// Each call lasts until the next rebalance.
	for ctx.Err() == nil {
		if err := group.Consume(ctx, []string{topic}, handler{}); err != nil {
			log.Print(err)
		}
	}
	return group.Close()
}

type handler struct{}

func (handler) Setup(sarama.ConsumerGroupSession) error { return nil }

func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		reportReceived(int(message.Partition), message.Value)
		session.MarkMessage(message, "")
	}
	return nil
}
