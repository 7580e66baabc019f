"""Runs a producer and a consumer group with a chosen problem, until standard input is closed.

The topic has the name of the group. A member is given as CLIENT_ID=BEHAVIOUR:
  N        processes at most N records per second
  stuck    blocks after its first records, while its heartbeats continue
  leave    closes after its first records
  restart  is slow, and restarts every few seconds
  crash    restarts shortly after each assignment, so it returns while the group still rebalances
"""

import argparse
import os
import sys
import threading
import time
import traceback

from confluent_kafka import Consumer, Producer

VALUE = b"x" * 500
FIRST_RECORDS = 20
RESTART_SECONDS = 5
TICK_SECONDS = 0.25


def produce(options):
    producer = Producer({"bootstrap.servers": options.bootstrap})
    for partition in range(len(options.rates)):
        for _ in range(options.preload):
            producer.produce(options.group, VALUE, partition=partition)
    producer.flush()
    if options.open_transaction:
        open_producer = Producer({
            "bootstrap.servers": options.bootstrap,
            "transactional.id": options.group,
            "transaction.timeout.ms": 900_000,
        })
        open_producer.init_transactions()
        open_producer.begin_transaction()
        open_producer.produce(options.group, VALUE, partition=0)
        open_producer.flush()
    started = time.monotonic()
    sent = [0] * len(options.rates)
    while True:
        for partition, rate in enumerate(options.rates):
            while sent[partition] < rate * (time.monotonic() - started):
                producer.produce(options.group, VALUE, partition=partition)
                sent[partition] += 1
        producer.poll(0)
        time.sleep(TICK_SECONDS)


def subscribe(options, client_id):
    consumer = Consumer({
        "bootstrap.servers": options.bootstrap,
        "group.id": options.group,
        "group.protocol": options.protocol,
        "client.id": client_id,
        "auto.offset.reset": "earliest",
    })
    consumer.subscribe([options.group])
    return consumer


def process(consumer, rate, seconds=float("inf"), records=float("inf")):
    deadline = time.monotonic() + seconds
    while records > 0 and time.monotonic() < deadline:
        message = consumer.poll(TICK_SECONDS)
        if message is not None and message.error() is None:
            records -= 1
            time.sleep(1 / rate)


def consume(options, client_id, behaviour):
    consumer = subscribe(options, client_id)
    if behaviour == "restart":
        while True:
            process(consumer, 5, seconds=RESTART_SECONDS)
            consumer.close()
            consumer = subscribe(options, client_id)
    elif behaviour == "crash":
        while True:
            while not consumer.assignment():
                consumer.poll(TICK_SECONDS)
            time.sleep(1)
            consumer.close()
            consumer = subscribe(options, client_id)
    elif behaviour == "stuck":
        # The group's first rebalances need this member to poll.
        process(consumer, 1000, seconds=15)
        process(consumer, 1000, records=FIRST_RECORDS)
        threading.Event().wait()
    elif behaviour == "leave":
        process(consumer, 1000, records=FIRST_RECORDS)
        consumer.close()
    else:
        process(consumer, float(behaviour))


def exit_on_error(failure):
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("bootstrap")
    parser.add_argument("group")
    parser.add_argument("protocol", choices=["classic", "consumer"])
    parser.add_argument("--rates", type=int, nargs="+", help="records per second, by partition")
    parser.add_argument("--members", nargs="+")
    parser.add_argument("--preload", type=int, default=FIRST_RECORDS)
    parser.add_argument("--open-transaction", action="store_true")
    options = parser.parse_args()
    threading.excepthook = exit_on_error
    threading.Thread(target=produce, args=[options], daemon=True).start()
    for member in options.members:
        threading.Thread(target=consume, args=[options, *member.split("=")], daemon=True).start()
    sys.stdin.read()
    os._exit(0)


main()
