package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
)

// keys is the number of distinct keys. Record n has the key n % keys.
const keys = 16

// numbered calls send with 0, 1, 2, ... at a steady rate until stdin is closed. It returns the
// number of calls.
func numbered(pace string, send func(number int, key string)) (int, error) {
	paceUs, err := strconv.Atoi(pace)
	if err != nil {
		return 0, err
	}
	over := make(chan struct{})
	go func() {
		io.Copy(io.Discard, os.Stdin)
		close(over)
	}()
	ticker := time.NewTicker(time.Duration(paceUs) * time.Microsecond)
	for number := 0; ; number++ {
		select {
		case <-over:
			return number, nil
		case <-ticker.C:
			send(number, strconv.Itoa(number%keys))
		}
	}
}

// write produces numbered records. It prints `A NUMBER OFFSET` for each acknowledged record and
// `DONE COUNT` at the end.
func write(bootstrap, topic, pace string) error {
	cl, err := client(bootstrap, append(tuned("patient"), kgo.DefaultProduceTopic(topic))...)
	if err != nil {
		return err
	}
	out := newLines()
	sent, err := numbered(pace, func(number int, key string) {
		record := &kgo.Record{Key: []byte(key), Value: []byte(strconv.Itoa(number))}
		cl.Produce(context.Background(), record, func(r *kgo.Record, err error) {
			if err != nil {
				out.say("E record %s: %v", r.Value, err)
				return
			}
			out.say("A %s %d", r.Value, r.Offset)
		})
	})
	if err != nil {
		return err
	}
	if err := cl.Flush(context.Background()); err != nil {
		return err
	}
	out.say("DONE %d", sent)
	out.close()
	return nil
}

// writeSarama is like write, but uses sarama.
func writeSarama(bootstrap, topic, pace string) error {
	config := saramaConfig(true)
	producer, err := sarama.NewAsyncProducer(strings.Split(bootstrap, ","), config)
	if err != nil {
		return err
	}
	out := newLines()
	answered := make(chan struct{}, 2)
	go func() {
		for message := range producer.Successes() {
			out.say("A %d %d", message.Metadata, message.Offset)
		}
		answered <- struct{}{}
	}()
	go func() {
		for failed := range producer.Errors() {
			out.say("E record %d: %v", failed.Msg.Metadata, failed.Err)
		}
		answered <- struct{}{}
	}()
	sent, err := numbered(pace, func(number int, key string) {
		producer.Input() <- &sarama.ProducerMessage{Topic: topic, Metadata: number, Key: sarama.StringEncoder(key),
			Value: sarama.StringEncoder(strconv.Itoa(number))}
	})
	if err != nil {
		return err
	}
	producer.AsyncClose()
	<-answered
	<-answered
	out.say("DONE %d", sent)
	out.close()
	return nil
}

// readSarama runs a group member that prints `R VALUE` for each record before marking it as
// consumed.
func readSarama(bootstrap, topic string) error {
	group, err := sarama.NewConsumerGroup(strings.Split(bootstrap, ","), topic+"-readers", saramaConfig(true))
	if err != nil {
		return err
	}
	for {
		if err := group.Consume(context.Background(), []string{topic}, saramaPrinter{}); err != nil {
			fmt.Fprintln(os.Stderr, "consume:", err)
			time.Sleep(50 * time.Millisecond)
		}
	}
}

type saramaPrinter struct{}

func (saramaPrinter) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaPrinter) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (saramaPrinter) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case message, open := <-claim.Messages():
			if !open {
				return nil
			}
			if _, err := fmt.Printf("R %s\n", message.Value); err != nil {
				return err
			}
			session.MarkMessage(message, "")
		case <-session.Context().Done():
			return nil
		}
	}
}
