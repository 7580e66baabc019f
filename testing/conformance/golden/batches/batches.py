# Produces one batch per codec with librdkafka and kafka-python, and saves the bytes that the broker
# stored.
#
# Usage: python batches.py BOOTSTRAP LOG_DIR OUTPUT_DIR
#
# The topics must not exist yet. For the Go libraries, run batches.go first and pass any fourth
# argument to this script.
import pathlib
import sys
import time

import confluent_kafka
import kafka

TIME = 1_700_000_000_000
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
RECORDS = [
    (
        None if n % 3 == 0 else b"key-%d" % n,
        None if n % 3 == 1 else b"value %d " % n * (1 + n),
        [("header", b"of %d" % n)][: n % 2],
        TIME + n,
    )
    for n in range(20)
]


def librdkafka(bootstrap, topic, codec):
    producer = confluent_kafka.Producer(
        {"bootstrap.servers": bootstrap, "compression.type": codec, "linger.ms": 500, "partitioner": "consistent"}
    )
    for key, value, headers, at in RECORDS:
        producer.produce(topic, value=value, key=key, headers=headers, timestamp=at, partition=0)
    # flush() sends immediately, so wait until all records are in the batch.
    time.sleep(2)
    assert producer.flush(30) == 0


def kafka_python(bootstrap, topic, codec):
    codec = None if codec == "none" else codec
    producer = kafka.KafkaProducer(bootstrap_servers=bootstrap, compression_type=codec, linger_ms=500, enable_idempotence=False)
    sent = [
        producer.send(topic, value=value, key=key, headers=headers, timestamp_ms=at, partition=0) for key, value, headers, at in RECORDS
    ]
    producer.flush()
    for one in sent:
        one.get(30)


def keep(logs, topic, output):
    log = (logs / f"{topic}-0" / "00000000000000000000.log").read_bytes()
    length = 12 + int.from_bytes(log[8:12], "big")
    # All records must be in one batch. The record count is the last field of the batch header.
    assert int.from_bytes(log[57:61], "big") == len(RECORDS), f"{topic}: several batches"
    (output / f"{topic}.bin").write_bytes(log[:length])


bootstrap, logs, output = sys.argv[1], pathlib.Path(sys.argv[2]), pathlib.Path(sys.argv[3])
if len(sys.argv) == 4:
    for name, write in {"librdkafka": librdkafka, "kafka-python": kafka_python}.items():
        for codec in CODECS:
            write(bootstrap, f"{name}-{codec}", codec)
            keep(logs, f"{name}-{codec}", output)
else:
    for name in ["franz-go", "sarama"]:
        for codec in CODECS:
            keep(logs, f"{name}-{codec}", output)
