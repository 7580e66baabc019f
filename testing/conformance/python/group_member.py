"""Runs a group member until its standard input is closed.

    group_member.py BOOTSTRAP GROUP classic|consumer SUBSCRIPTION

A subscription that starts with ^ is a regular expression. The member prints every change of its
assignment, and prints each record after it has committed the record's offset.
"""

import select
import sys

from confluent_kafka import Consumer, KafkaException

bootstrap, group, protocol, subscription = sys.argv[1:]
config = {
    "bootstrap.servers": bootstrap,
    "group.id": group,
    "group.protocol": protocol,
    "auto.offset.reset": "earliest",
    "enable.auto.commit": False,
    "reconnect.backoff.max.ms": 500,
    "log_level": 2,
}
if protocol == "classic":
    # The session must outlast the restart of a broker.
    config.update({"session.timeout.ms": 300000, "heartbeat.interval.ms": 500})


def report(event):
    return lambda _, partitions: print("REBALANCE", event, len(partitions), flush=True)


def is_input_closed():
    return bool(select.select([sys.stdin], [], [], 0)[0])


consumer = Consumer(config)
consumer.subscribe([subscription], on_assign=report("assigned"), on_revoke=report("revoked"), on_lost=report("lost"))
uncommitted = []
while not is_input_closed():
    message = consumer.poll(0.2)
    if message is not None and not message.error():
        uncommitted.append(message)
    try:
        while uncommitted:
            consumer.commit(uncommitted[0], asynchronous=False)
            print("COMMITTED", uncommitted.pop(0).value().decode(), flush=True)
    except KafkaException as error:
        print("RETRYING", error, flush=True)
consumer.close()
