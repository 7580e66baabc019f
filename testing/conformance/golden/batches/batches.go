// Produces one batch per codec with franz-go and sarama, each to its own topic. batches.py saves
// the stored bytes.
//
// Usage, in testing/conformance/go: go run ../golden/batches/batches.go BOOTSTRAP
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
)

// goldenRecord returns record n. It must match the records in batches.py.
func goldenRecord(n int) (key, value, header []byte, at time.Time) {
	if n%3 != 0 {
		key = []byte(fmt.Sprintf("key-%d", n))
	}
	if n%3 != 1 {
		value = bytes.Repeat([]byte(fmt.Sprintf("value %d ", n)), 1+n)
	}
	if n%2 == 1 {
		header = []byte(fmt.Sprintf("of %d", n))
	}
	return key, value, header, time.UnixMilli(1_700_000_000_000 + int64(n))
}

const goldenRecords = 20

func main() {
	if err := batches(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

// batches produces one batch per library and codec, each to its own topic.
func batches(bootstrap string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	franz := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	for name, codec := range franz {
		cl, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.ProducerBatchCompression(codec), kgo.ProducerLinger(500*time.Millisecond),
			kgo.DisableIdempotentWrite(), kgo.AllowAutoTopicCreation(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err != nil {
			return err
		}
		records := make([]*kgo.Record, goldenRecords)
		for n := range records {
			key, value, header, at := goldenRecord(n)
			records[n] = &kgo.Record{Topic: "franz-go-" + name, Key: key, Value: value, Timestamp: at}
			if header != nil {
				records[n].Headers = []kgo.RecordHeader{{Key: "header", Value: header}}
			}
		}
		if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return fmt.Errorf("franz-go, %s: %w", name, err)
		}
		cl.Close()
	}
	for codec := sarama.CompressionNone; codec <= sarama.CompressionZSTD; codec++ {
		config := sarama.NewConfig()
		config.Version = sarama.V3_6_0_0
		config.Producer.Compression = codec
		config.Producer.Flush.Messages = goldenRecords
		config.Producer.Return.Successes = true
		config.Producer.Partitioner = sarama.NewManualPartitioner
		producer, err := sarama.NewSyncProducer([]string{bootstrap}, config)
		if err != nil {
			return err
		}
		messages := make([]*sarama.ProducerMessage, goldenRecords)
		for n := range messages {
			key, value, header, at := goldenRecord(n)
			messages[n] = &sarama.ProducerMessage{Topic: "sarama-" + codec.String(), Timestamp: at}
			if key != nil {
				messages[n].Key = sarama.ByteEncoder(key)
			}
			if value != nil {
				messages[n].Value = sarama.ByteEncoder(value)
			}
			if header != nil {
				messages[n].Headers = []sarama.RecordHeader{{Key: []byte("header"), Value: header}}
			}
		}
		if err := producer.SendMessages(messages); err != nil {
			return fmt.Errorf("sarama, %s: %w", codec, err)
		}
		if err := producer.Close(); err != nil {
			return err
		}
	}
	return nil
}
