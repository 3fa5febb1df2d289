package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A syncConn is a blocking connection for one goroutine at a time. It sends franz-go's messages without a full client,
// because the timers, buffers and background requests of a thousand clients would dominate the measurement.
type syncConn struct {
	conn   net.Conn
	reader *bufio.Reader
	format *kmsg.RequestFormatter
	frame  []byte
	buffer []byte
}

func dial(address string) (*syncConn, error) {
	conn, err := net.DialTimeout("tcp", address, 10*time.Second)
	if err != nil {
		return nil, err
	}
	return &syncConn{
		conn:   conn,
		reader: bufio.NewReaderSize(conn, 512),
		format: kmsg.NewRequestFormatter(kmsg.FormatterClientID("bench")),
	}, nil
}

// dialAll opens connections a few at a time. Overflowing the listen queue would delay a connection by a second.
func dialAll(address string, count int) []*syncConn {
	conns := make([]*syncConn, count)
	parallelFor(count, 16, func(n int) {
		l, err := dial(address)
		if err == nil {
			err = l.call(kmsg.NewPtrApiVersionsRequest(), kmsg.NewPtrApiVersionsResponse())
		}
		if err != nil {
			fail(err)
		}
		conns[n] = l
	})
	return conns
}

// call sends a request and reads its response. Byte slices in the response are valid until the next call.
func (l *syncConn) call(request kmsg.Request, response kmsg.Response) error {
	if err := l.send(request); err != nil {
		return err
	}
	return l.receive(request, response)
}

// send pipelines the requests in a single write. The responses arrive in the same order.
func (l *syncConn) send(requests ...kmsg.Request) error {
	l.buffer = l.buffer[:0]
	for _, request := range requests {
		// `AppendRequest` writes the frame size at index 0, so it cannot append to a buffer that holds earlier requests.
		l.frame = l.format.AppendRequest(l.frame[:0], request, 0)
		l.buffer = append(l.buffer, l.frame...)
	}
	_, err := l.conn.Write(l.buffer)
	return err
}

func (l *syncConn) receive(request kmsg.Request, response kmsg.Response) error {
	var size [4]byte
	if _, err := io.ReadFull(l.reader, size[:]); err != nil {
		return err
	}
	length := int(binary.BigEndian.Uint32(size[:]))
	if cap(l.buffer) < length {
		l.buffer = make([]byte, length)
	}
	l.buffer = l.buffer[:length]
	if _, err := io.ReadFull(l.reader, l.buffer); err != nil {
		return err
	}
	header := 4
	if request.IsFlexible() {
		header = 5
	}
	if length < header || header == 5 && l.buffer[4] != 0 {
		return errors.New("invalid response header")
	}
	response.SetVersion(request.GetVersion())
	return response.ReadFrom(l.buffer[header:])
}

// parallelFor calls do for each n in [0, count), on the given number of goroutines.
func parallelFor(count, workers int, do func(n int)) {
	var all sync.WaitGroup
	for worker := range workers {
		all.Add(1)
		go func() {
			defer all.Done()
			for n := worker; n < count; n += workers {
				do(n)
			}
		}()
	}
	all.Wait()
}

// awaitTopic waits until the topic has all its partitions and the group has a coordinator. It returns the topic ID.
func awaitTopic(l *syncConn, topic string, partitions int, group string) [16]byte {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		metadata, metadataResponse := kmsg.NewPtrMetadataRequest(), kmsg.NewPtrMetadataResponse()
		metadata.Version = 12
		name := kmsg.NewMetadataRequestTopic()
		name.Topic = &topic
		metadata.Topics = append(metadata.Topics, name)
		find, findResponse := kmsg.NewPtrFindCoordinatorRequest(), kmsg.NewPtrFindCoordinatorResponse()
		find.Version, find.CoordinatorKeys = 4, []string{group}
		if err := errors.Join(l.call(metadata, metadataResponse), l.call(find, findResponse)); err != nil {
			fail(err)
		}
		if len(metadataResponse.Topics) != 1 || len(metadataResponse.Topics[0].Partitions) != partitions ||
			len(findResponse.Coordinators) != 1 ||
			findResponse.Coordinators[0].ErrorCode != 0 {
			continue
		}
		return metadataResponse.Topics[0].TopicID
	}
	fail(fmt.Errorf("timed out waiting for topic %s and the coordinator of group %s", topic, group))
	return [16]byte{}
}
