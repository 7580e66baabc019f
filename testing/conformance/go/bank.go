package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// One in this many transactions is aborted deliberately.
const aborted = 7

// bankOrders produces numbered transfer orders in the format ID,FROM,TO,AMOUNT.
func bankOrders(arguments []string) error {
	if len(arguments) < 3 {
		return fmt.Errorf("usage: client bank-orders BOOTSTRAP TOPIC COUNT")
	}
	count, err := strconv.Atoi(arguments[2])
	if err != nil {
		return err
	}
	cl, err := client(arguments[0], kgo.DefaultProduceTopic(arguments[1]))
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := limited(60)
	defer cancel()
	var records []*kgo.Record
	for number := range count {
		value := fmt.Sprintf("%d,%d,%d,%d", number, number%10, (number*7+3)%10, 1+number%100)
		records = append(records, &kgo.Record{Key: []byte(strconv.Itoa(number)), Value: []byte(value)})
	}
	return cl.ProduceSync(ctx, records...).FirstErr()
}

// bank executes transfer orders until stdin is closed. The transfers and the consumed offsets are
// committed in the same transaction.
func bank(arguments []string) error {
	if len(arguments) < 5 {
		return fmt.Errorf("usage: client bank BOOTSTRAP ORDERS ACCOUNTS GROUP NAME")
	}
	over, done := inputEnd(), 0
	for {
		select {
		case <-over:
			fmt.Printf("DONE %d\n", done)
			return nil
		default:
		}
		// A fenced producer cannot be reused, so each attempt creates a new client.
		carried, err := clerk(over, arguments)
		done += carried
		if err != nil {
			fmt.Fprintln(os.Stderr, "begins anew:", err)
		}
	}
}

func clerk(over <-chan struct{}, arguments []string) (int, error) {
	session, err := kgo.NewGroupTransactSession(append(tuned("patient"), kgo.SeedBrokers(strings.Split(arguments[0], ",")...),
		kgo.ConsumeTopics(arguments[1]), kgo.DefaultProduceTopic(arguments[2]), kgo.ConsumerGroup(arguments[3]),
		kgo.TransactionalID(arguments[4]), kgo.TransactionTimeout(10*time.Second), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.RequireStableFetchOffsets(), kgo.Balancers(kgo.RangeBalancer()), kgo.SessionTimeout(6*time.Second),
		kgo.HeartbeatInterval(500*time.Millisecond), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
	if err != nil {
		return 0, err
	}
	defer session.Close()
	done, turn := 0, 0
	for {
		select {
		case <-over:
			return done, nil
		default:
		}
		ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
		fetches := session.PollRecords(ctx, 20)
		cancel()
		if fetches.NumRecords() == 0 {
			continue
		}
		if err := session.Begin(); err != nil {
			return done, err
		}
		var failed error
		note := func(_ *kgo.Record, err error) {
			if err != nil {
				failed = err
			}
		}
		fetches.EachRecord(func(order *kgo.Record) {
			fields := strings.Split(string(order.Value), ",")
			for _, half := range [][2]string{{fields[1], "-" + fields[3]}, {fields[2], fields[3]}} {
				value := []byte(fields[0] + "," + half[1])
				session.Produce(context.Background(), &kgo.Record{Key: []byte(half[0]), Value: value}, note)
			}
		})
		limit, cancel := limited(30)
		if err := session.Client().Flush(limit); err != nil {
			failed = err
		}
		turn++
		committed, err := session.End(limit, kgo.TransactionEndTry(failed == nil && turn%aborted != 0))
		cancel()
		if err != nil {
			return done, err
		}
		if committed {
			done += fetches.NumRecords()
		}
	}
}

// bankBalance prints the committed records of all accounts as ACCOUNT ORDER,AMOUNT.
func bankBalance(arguments []string) error {
	if len(arguments) < 3 {
		return fmt.Errorf("usage: client bank-balance BOOTSTRAP ACCOUNTS COUNT")
	}
	count, err := strconv.Atoi(arguments[2])
	if err != nil {
		return err
	}
	cl, err := client(arguments[0], kgo.ConsumeTopics(arguments[1]), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		return err
	}
	defer cl.Close()
	out := bufio.NewWriterSize(os.Stdout, 1<<16)
	defer out.Flush()
	// Keep polling for a few seconds after the last expected record to detect duplicates.
	for read, quiet := 0, 0; read < count || quiet < 3; {
		ctx, cancel := limited(1)
		fetches := cl.PollFetches(ctx)
		cancel()
		if fetches.NumRecords() == 0 {
			quiet++
			if quiet > 30 {
				return nil
			}
			continue
		}
		quiet = 0
		fetches.EachRecord(func(r *kgo.Record) {
			read++
			fmt.Fprintf(out, "%s %s\n", r.Key, r.Value)
		})
	}
	return nil
}
