package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A poller serves many connections from one goroutine with epoll. On a small machine, a thousand goroutines would use
// as much CPU as the broker and distort the measurement.
type poller struct {
	epoll  int
	events []syscall.EpollEvent
	input  []byte // read buffer
	format *kmsg.RequestFormatter
	frame  []byte
}

// A polledConn has at most one request in flight.
type polledConn struct {
	number  int
	fd      int
	request kmsg.Request
	partial []byte // an incomplete response
}

func newPoller() *poller {
	epoll, err := syscall.EpollCreate1(0)
	if err != nil {
		fail(err)
	}
	return &poller{
		epoll: epoll, events: make([]syscall.EpollEvent, 128), input: make([]byte, 1<<20),
		format: kmsg.NewRequestFormatter(kmsg.FormatterClientID("bench")),
	}
}

// adopt takes over a connection. The given number identifies the connection in epoll events.
func (w *poller) adopt(l *syncConn, number int) *polledConn {
	conn, err := l.conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		fail(err)
	}
	// Duplicate the descriptor and close the original, so that the Go runtime does not also wake up for each response.
	var fd int
	var dupErr error
	controlErr := conn.Control(func(from uintptr) { fd, dupErr = syscall.Dup(int(from)) })
	if err := errors.Join(controlErr, dupErr, l.conn.Close()); err != nil {
		fail(err)
	}
	event := syscall.EpollEvent{Events: syscall.EPOLLIN, Fd: int32(number)}
	if err := syscall.SetNonblock(fd, false); err != nil {
		fail(err)
	}
	if err := syscall.EpollCtl(w.epoll, syscall.EPOLL_CTL_ADD, fd, &event); err != nil {
		fail(err)
	}
	return &polledConn{number: number, fd: fd}
}

func (w *poller) send(to *polledConn, request kmsg.Request) {
	to.request = request
	w.frame = w.format.AppendRequest(w.frame[:0], request, 0)
	for rest := w.frame; len(rest) > 0; {
		n, err := transfer(syscall.SYS_WRITE, to.fd, rest)
		if err != 0 && err != syscall.EINTR {
			fail(err)
		}
		rest = rest[max(0, n):]
	}
}

// transfer reads or writes with a raw syscall. No other goroutine needs to run, so notifying the scheduler would only
// add overhead.
func transfer(number uintptr, fd int, bytes []byte) (int, syscall.Errno) {
	n, _, err := syscall.RawSyscall(
		number,
		uintptr(fd),
		uintptr(unsafe.Pointer(unsafe.SliceData(bytes))),
		uintptr(len(bytes)),
	)
	return int(n), err
}

// wait returns the events of the readable connections, waiting up to timeout.
func (w *poller) wait(timeout time.Duration) []syscall.EpollEvent {
	n, err := syscall.EpollWait(w.epoll, w.events, int(timeout.Milliseconds()))
	if err != nil && err != syscall.EINTR {
		fail(err)
	}
	return w.events[:max(0, n)]
}

// read returns the response body once it is complete, and nil until then. The body is valid until the next call.
func (w *poller) read(from *polledConn) []byte {
	n, err := transfer(syscall.SYS_READ, from.fd, w.input)
	if err == syscall.EINTR {
		return nil
	}
	if err != 0 {
		fail(err)
	}
	if n == 0 {
		fail(io.EOF)
	}
	bytes := w.input[:n]
	if len(from.partial) > 0 {
		from.partial = append(from.partial, bytes...)
		bytes = from.partial
	}
	if len(bytes) < 4 || len(bytes) < 4+int(binary.BigEndian.Uint32(bytes)) {
		if len(from.partial) == 0 {
			from.partial = append(from.partial, bytes...)
		}
		return nil
	}
	from.partial = nil
	header := 4 + 4
	if from.request.IsFlexible() {
		header++
	}
	if len(bytes) != 4+int(binary.BigEndian.Uint32(bytes)) || len(bytes) < header || header == 9 && bytes[8] != 0 {
		fail(errors.New("invalid response frame"))
	}
	return bytes[header:]
}

func parse[R kmsg.Response](request kmsg.Request, body []byte, response R) R {
	response.SetVersion(request.GetVersion())
	if err := response.ReadFrom(body); err != nil {
		fail(fmt.Errorf("%s: %w", kmsg.NameForKey(request.Key()), err))
	}
	return response
}
