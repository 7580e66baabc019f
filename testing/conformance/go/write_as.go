package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// writeAs authenticates with USER PASSWORD, produces one record to TOPIC, and prints ALLOWED or
// REFUSED.
func writeAs(bootstrap string, arguments []string) error {
	if len(arguments) < 3 {
		return fmt.Errorf("usage: client write-as|write-as-sarama BOOTSTRAP USER PASSWORD TOPIC")
	}
	login := plain.Auth{User: arguments[0], Pass: arguments[1]}.AsMechanism()
	cl, err := client(bootstrap, kgo.SASL(login))
	if err != nil {
		return err
	}
	defer cl.Close()
	limit, cancel := limited(20)
	defer cancel()
	record := &kgo.Record{Topic: arguments[2], Value: []byte("one")}
	err = cl.ProduceSync(limit, record).FirstErr()
	return tellAllowed(err, errors.Is(err, kerr.TopicAuthorizationFailed))
}

// writeAsSarama is like writeAs, but uses sarama.
func writeAsSarama(bootstrap string, arguments []string) error {
	config := saramaConfig(false)
	config.Net.SASL.Enable = true
	config.Net.SASL.User, config.Net.SASL.Password = arguments[0], arguments[1]
	config.Metadata.Retry.Max = 0
	producer, err := sarama.NewSyncProducer(strings.Split(bootstrap, ","), config)
	if err != nil {
		return err
	}
	defer producer.Close()
	_, _, err = producer.SendMessage(&sarama.ProducerMessage{Topic: arguments[2], Value: sarama.StringEncoder("one")})
	return tellAllowed(err, errors.Is(err, sarama.ErrTopicAuthorizationFailed))
}

func tellAllowed(err error, refused bool) error {
	switch {
	case err == nil:
		fmt.Println("ALLOWED")
	case refused:
		fmt.Println("REFUSED")
	default:
		return err
	}
	return nil
}
