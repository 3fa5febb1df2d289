package main

import (
	"context"
	"os"

	"conformance"
	"conformance/securekgo"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

type admin struct{ client *kadm.Client }

func openAdmin() (conformance.Admin, func(), error) {
	client, err := securekgo.NewClient(kgo.SeedBrokers(os.Args[1]))
	if err != nil {
		return nil, nil, err
	}
	return admin{kadm.NewClient(client)}, client.Close, nil
}

var background = context.Background()

func (a admin) CreateTopic(topic string, partitions int) error {
	_, err := a.client.CreateTopic(background, int32(partitions), 1, nil, topic)
	return normalizeError(err)
}

func (a admin) ListTopics() ([]string, error) {
	result, err := a.client.ListTopics(background)
	return result.Names(), normalizeError(err)
}

func (a admin) CountPartitions(topic string) (int, error) {
	result, err := a.client.ListTopics(background, topic)
	return len(result[topic].Partitions), normalizeError(err)
}

func (a admin) AddPartitions(topic string, total int) error {
	result, err := a.client.UpdatePartitions(background, total, topic)
	if err == nil {
		err = result.Error()
	}
	return normalizeError(err)
}

func (a admin) SetConfig(topic, key, value string) error {
	result, err := a.client.AlterTopicConfigs(
		background,
		[]kadm.AlterConfig{{Op: kadm.SetConfig, Name: key, Value: &value}},
		topic,
	)
	if err == nil {
		err = result[0].Err
	}
	return normalizeError(err)
}

func (a admin) GetConfig(topic, key string) (string, error) {
	result, err := a.client.DescribeTopicConfigs(background, topic)
	if err != nil {
		return "", normalizeError(err)
	}
	for _, item := range result[0].Configs {
		if item.Key == key {
			return item.MaybeValue(), nil
		}
	}
	return "", normalizeError(result[0].Err)
}

func (a admin) ListNodes() ([]int32, error) {
	result, err := a.client.ListBrokers(background)
	return result.NodeIDs(), normalizeError(err)
}

func (a admin) ListGroups() ([]string, error) {
	result, err := a.client.ListGroups(background)
	return result.Groups(), normalizeError(err)
}

func (a admin) DeleteGroup(group string) error {
	_, err := a.client.DeleteGroup(background, group)
	return normalizeError(err)
}

func (a admin) DeleteTopic(topic string) error {
	_, err := a.client.DeleteTopic(background, topic)
	return normalizeError(err)
}
