package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// churn is the additional load of the endurance and power cut tests. See harness/cluster/load.py for its events.
type churn struct {
	Topic      string // for the transactions
	Partitions int32
	Replicas   int16
}

const (
	transactionsPerID    = 50
	transactionValueSize = 4096
	churnTimeout         = 10 * time.Second
	temporaryPrefix      = "temporary."
)

// transact runs numbered transactions. It abandons its transactional ID regularly, and after any error.
func transact(p *plan) {
	for number := 0; !isClosed(stopProducing); {
		id := fmt.Sprintf("%s.transactions.%d", p.Name, number)
		client := connect(p, id, kgo.TransactionalID(id), kgo.TransactionTimeout(churnTimeout),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
		for range transactionsPerID {
			time.Sleep(milliseconds(p.PauseMs))
			number++
			outcome, err := runTransaction(client, p.Churn, number)
			emit("transaction", number, outcome)
			if err != nil {
				emit("note", id, "cannot complete a transaction:", err)
			}
			if err != nil || isClosed(stopProducing) {
				break
			}
		}
		client.Close()
	}
}

// runTransaction writes the number to every partition, and aborts one transaction in five.
func runTransaction(client *kgo.Client, c *churn, number int) (outcome string, err error) {
	ctx, stop := context.WithTimeout(context.Background(), churnTimeout)
	defer stop()
	value := []byte(strconv.Itoa(number) + " " + strings.Repeat("x", transactionValueSize))
	var records []*kgo.Record
	for index := range c.Partitions {
		records = append(records, &kgo.Record{Topic: c.Topic, Partition: index, Value: value})
	}
	if err := client.BeginTransaction(); err != nil {
		return "aborted", err
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return "aborted", err // the coordinator aborts the transaction when it times out
	}
	if rand.IntN(5) == 0 {
		return "aborted", client.EndTransaction(ctx, kgo.TryAbort)
	}
	if err := client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return "unknown", err
	}
	return "committed", nil
}

// readTransactions reports the committed records as they arrive, before retention removes them.
func readTransactions(p *plan) {
	client := connect(p, "transaction-reader", kgo.ConsumeTopics(p.Churn.Topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(200*time.Millisecond))
	defer client.Close()
	for !isClosed(stopConsuming) {
		ctx, stop := context.WithTimeout(context.Background(), time.Second)
		client.PollFetches(ctx).EachRecord(func(item *kgo.Record) {
			number, _, _ := strings.Cut(string(item.Value), " ")
			emit("visible", number, item.Partition)
		})
		stop()
	}
}

// useTemporaryTopics creates, uses and deletes one topic after another, each with a new producer and a new group.
func useTemporaryTopics(p *plan) {
	admin := kadm.NewClient(connect(p, "temporary-admin"))
	defer admin.Close()
	for number := 0; !isClosed(stopProducing); number++ {
		name := fmt.Sprint(temporaryPrefix, number)
		if err := errors.Join(useTopic(p, admin, name, number%2 == 0), deleteTemporaryTopics(admin)); err != nil {
			emit("note", name, strings.ReplaceAll(err.Error(), "\n", "; "))
		} else {
			emit("temporary")
		}
		time.Sleep(time.Second)
	}
}

func useTopic(p *plan, admin *kadm.Client, name string, isClassic bool) error {
	ctx, stop := context.WithTimeout(context.Background(), churnTimeout)
	defer stop()
	if _, err := admin.CreateTopic(ctx, 3, p.Churn.Replicas, nil, name); err != nil {
		return err
	}
	options := []kgo.Opt{kgo.ConsumerGroup(name), kgo.ConsumeTopics(name), kgo.FetchMaxWait(200 * time.Millisecond)}
	if !isClassic {
		options = append(options, kgo.ServerSideBalancer())
	}
	client := connect(p, name, options...)
	defer client.Close()
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: name, Value: []byte(name)}).FirstErr(); err != nil {
		return err
	}
	if err := client.PollFetches(ctx).Err(); err != nil {
		return err
	}
	return client.CommitUncommittedOffsets(ctx)
}

// deleteTemporaryTopics deletes all temporary topics, including any that an earlier fault left behind.
func deleteTemporaryTopics(admin *kadm.Client) error {
	ctx, stop := context.WithTimeout(context.Background(), churnTimeout)
	defer stop()
	topics, err := admin.ListTopics(ctx)
	for name := range topics {
		if strings.HasPrefix(name, temporaryPrefix) {
			_, failed := admin.DeleteTopic(ctx, name)
			err = errors.Join(err, failed)
		}
	}
	return err
}
