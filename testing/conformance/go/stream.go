package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// gapMin is the threshold above which a gap between acknowledgements is reported.
const gapMin = 200 * time.Millisecond

// stream repeatedly produces the numbered lines of the files at a fixed rate, regardless of
// backpressure, until stdin is closed. A rate of 0 means unlimited. It prints:
//
//	S UNIX_SECOND OFFERED ACKED     bytes offered and acknowledged in that second
//	G FROM_US TO_US                 an interval without acknowledgements
//	E TEXT                          an error reached the application
//	DONE LINES BYTES HASH           total lines and bytes sent, and their FNV-1a hash
func stream(arguments []string) error {
	if len(arguments) < 4 {
		return fmt.Errorf("usage: client stream BOOTSTRAP TOPIC BYTES_PER_SECOND FILE …")
	}
	bootstrap, topic := arguments[0], arguments[1]
	rate, err := strconv.Atoi(arguments[2])
	if err != nil {
		return err
	}
	var texts [][]byte
	for _, file := range arguments[3:] {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		texts = append(texts, bytes.Split(text, []byte("\n"))...)
	}
	buffered := 4_000_000
	if rate == 0 {
		buffered = 50_000
	}
	cl, err := client(bootstrap, append(tuned("patient"), kgo.DefaultProduceTopic(topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(5*time.Millisecond),
		kgo.ProducerBatchMaxBytes(256<<10), kgo.MaxBufferedRecords(buffered),
		kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(os.Stdout)
	var mu sync.Mutex
	say := func(format string, arguments ...any) {
		mu.Lock()
		defer mu.Unlock()
		fmt.Fprintf(out, format+"\n", arguments...)
		out.Flush()
	}
	var offered, acked atomic.Int64
	lastAck := time.Now()
	delivered := func(r *kgo.Record, err error) {
		if err != nil {
			say("E producer: %v", err)
			return
		}
		// Callbacks for one partition run on one goroutine, so lastAck needs no lock.
		now := time.Now()
		if now.Sub(lastAck) > gapMin {
			say("G %d %d", lastAck.UnixMicro(), now.UnixMicro())
		}
		lastAck = now
		acked.Add(int64(len(r.Value)))
	}
	over := make(chan struct{})
	go func() {
		io.Copy(io.Discard, os.Stdin)
		close(over)
	}()
	go func() {
		var offeredBefore, ackedBefore int64
		for at := range time.Tick(time.Second) {
			o, a := offered.Load(), acked.Load()
			say("S %d %d %d", at.Unix(), o-offeredBefore, a-ackedBefore)
			offeredBefore, ackedBefore = o, a
		}
	}()
	hash, lines, sent := uint64(0xcbf29ce484222325), 0, 0
	begun := time.Now()
	for at, done := 0, false; !done; at++ {
		value := append(strconv.AppendInt(make([]byte, 0, 96), int64(lines), 10), ' ')
		value = append(value, bytes.TrimSuffix(texts[at%len(texts)], []byte("\r"))...)
		for _, b := range value {
			hash = (hash ^ uint64(b)) * 0x100000001b3
		}
		hash = (hash ^ '\n') * 0x100000001b3
		lines++
		sent += len(value) + 1
		offered.Add(int64(len(value)))
		cl.Produce(context.Background(), &kgo.Record{Value: value}, delivered)
		if lines%64 != 0 {
			continue
		}
		select {
		case <-over:
			done = true
		default:
		}
		if rate > 0 {
			ahead := time.Duration(float64(sent)/float64(rate)*1e9) - time.Since(begun)
			if ahead > time.Millisecond {
				time.Sleep(ahead)
			}
		}
	}
	ctx, cancel := limited(120)
	defer cancel()
	if err := cl.Flush(ctx); err != nil {
		say("E producer, at the end: %v", err)
	}
	cl.Close()
	say("DONE %d %d %016x", lines, sent, hash)
	return nil
}
