// The Go clients, with no setting but the address. harness/defaults/load.py describes the interface.
package main

import (
	"bufio"
	"context"
	"fmt"
	"iter"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
)

var (
	client, role = os.Args[1], os.Args[2]
	brokers      = strings.Split(os.Args[3], ",")
	topic        = os.Args[4]
)

// values yields the lines of stdin.
func values() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		lines := bufio.NewScanner(os.Stdin)
		for lines.Scan() {
			if !yield([]byte(lines.Text())) {
				return
			}
		}
	}
}

func reportAcknowledged(value []byte) {
	fmt.Printf("%s\n", value)
}

func reportReceived(partition int, value []byte) {
	fmt.Printf("%d %s\n", partition, value)
}

func main() {
	programs := map[string]func(context.Context) error{
		"franz-go produce": produceWithFranz,
		"franz-go consume": consumeWithFranz,
		"sarama produce":   produceWithSarama,
		"sarama consume":   consumeWithSarama,
		"kafka-go produce": produceWithKafkaGo,
		"kafka-go consume": consumeWithKafkaGo,
	}

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := programs[client+" "+role](ctx); err != nil {
		log.Fatal(err)
	}
}
