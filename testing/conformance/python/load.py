"""Runs the `produce` workload of Load.java with one producer and librdkafka's defaults.

Usage: load.py BOOTSTRAP
"""

import random
import sys
import time

from confluent_kafka import Producer


def produce(topic, records, value):
    producer = Producer({"bootstrap.servers": sys.argv[1]})
    latencies = []

    def delivered(error, message):
        if error:
            sys.exit(str(error))
        latencies.append(message.latency())

    for partition in producer.list_topics(topic).topics[topic].partitions:
        producer.produce(topic, b"", partition=partition, on_delivery=delivered)
    producer.flush()
    latencies.clear()
    print("ready", flush=True)
    input()
    begun = time.monotonic()
    sent = 0
    while sent < records:
        try:
            producer.produce(topic, value, on_delivery=delivered)
            sent += 1
            if sent % 100 == 0:
                producer.poll(0)
        except BufferError:
            producer.poll(0.01)
    producer.flush()
    seconds = time.monotonic() - begun
    latencies.sort()
    print("done", seconds, *(1000 * latencies[int(share * records)] for share in (0.5, 0.99, 0.999)), flush=True)
    input()


for line in sys.stdin:
    _, name, count, size, _ = line.split()
    produce(name, int(count), random.Random(1).randbytes(int(size)))
    print("closed", flush=True)
