"""Executes transfer orders with confluent-kafka (librdkafka) until stdin is closed.

    bank.py BOOTSTRAP ORDERS ACCOUNTS GROUP NAME

An order `ID,FROM,TO,AMOUNT` produces the records `ID,-AMOUNT` and `ID,AMOUNT` for the two accounts,
in the same transaction as the consumed offsets. Some transactions are aborted deliberately.
"""

import sys
import threading

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition

from ride import PATIENT, PATIENT_CONSUMER

# One in this many transactions is aborted deliberately.
ABORTED = 7


def rewind(consumer):
    """Seeks back to the committed offsets."""
    for at in consumer.committed(consumer.assignment(), 20):
        offset = at.offset if at.offset >= 0 else OFFSET_BEGINNING
        consumer.seek(TopicPartition(at.topic, at.partition, offset))


def after(orders):
    ends = {}
    for order in orders:
        ends[(order.topic(), order.partition())] = order.offset() + 1
    return [TopicPartition(topic, partition, offset) for (topic, partition), offset in ends.items()]


def work(over, bootstrap, source, target, group, name):
    consumer = Consumer(
        {
            **PATIENT_CONSUMER,
            "bootstrap.servers": bootstrap,
            "group.id": group,
            "enable.auto.commit": False,
            "isolation.level": "read_committed",
            "auto.offset.reset": "earliest",
            "session.timeout.ms": 6000,
            "heartbeat.interval.ms": 500,
            "partition.assignment.strategy": "range",
        }
    )
    settings = {key: value for key, value in PATIENT.items() if key != "message.timeout.ms"}
    producer = Producer(
        {**settings, "bootstrap.servers": bootstrap, "transactional.id": name, "transaction.timeout.ms": 10_000}
    )
    done, turn = 0, 0
    try:
        producer.init_transactions(30)
        consumer.subscribe([source])
        while not over.is_set():
            orders = [order for order in consumer.consume(20, 0.1) if order.error() is None]
            if not orders:
                continue
            try:
                producer.begin_transaction()
                for order in orders:
                    number, payer, payee, amount = order.value().decode().split(",")
                    producer.produce(target, key=payer, value=f"{number},-{amount}")
                    producer.produce(target, key=payee, value=f"{number},{amount}")
                producer.send_offsets_to_transaction(after(orders), consumer.consumer_group_metadata(), 20)
                turn += 1
                if turn % ABORTED == 0:
                    producer.abort_transaction(20)
                    rewind(consumer)
                else:
                    commit(producer)
                    done += len(orders)
            except KafkaException as failed:
                if not failed.args[0].txn_requires_abort():
                    raise
                print(f"aborts: {failed}", file=sys.stderr)
                producer.abort_transaction(20)
                rewind(consumer)
    finally:
        consumer.close()
    return done


def commit(producer):
    """Retries the commit, because its outcome must be known before consuming more records."""
    while True:
        try:
            return producer.commit_transaction(20)
        except KafkaException as failed:
            if not failed.args[0].retriable():
                raise


def main():
    over = threading.Event()
    threading.Thread(target=lambda: (sys.stdin.read(), over.set()), daemon=True).start()
    done = 0
    while not over.is_set():
        # A fenced producer cannot be reused, so each attempt creates new clients.
        try:
            done += work(over, *sys.argv[1:6])
        except KafkaException as failed:
            print(f"begins anew: {failed}", file=sys.stderr)
    print(f"DONE {done}")


main()
