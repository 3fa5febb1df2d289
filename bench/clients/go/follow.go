package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"
)

// follow consumes new records from all partitions of all topics, with fetch sessions and without a group. It prints a
// line when the first record arrives, and exits when its standard input is closed.
func follow(o options) {
	client, err := kgo.NewClient(kgo.SeedBrokers(o.brokers), kgo.ConsumeRegex(), kgo.ConsumeTopics(".*"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	if err != nil {
		fail(err)
	}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}()
	poll := func() int {
		fetches := client.PollFetches(context.Background())
		if err := fetches.Err(); err != nil {
			fail(err)
		}
		return fetches.NumRecords()
	}
	for poll() == 0 {
	}
	fmt.Println("consuming")
	for {
		poll()
	}
}
