"""Produces one record as the given user and prints ALLOWED or REFUSED.

    write_as.py confluent|kafka-python BOOTSTRAP USER PASSWORD TOPIC
"""

import sys

client, bootstrap, user, password, topic = sys.argv[1:6]


def confluent():
    from confluent_kafka import KafkaError, Producer

    outcome = []
    producer = Producer(
        {
            "bootstrap.servers": bootstrap,
            "security.protocol": "SASL_PLAINTEXT",
            "sasl.mechanism": "PLAIN",
            "sasl.username": user,
            "sasl.password": password,
            "message.timeout.ms": 20000,
        }
    )
    producer.produce(topic, b"one", on_delivery=lambda error, _: outcome.append(error))
    producer.flush(30)
    error = outcome[0]
    assert error is None or error.code() == KafkaError.TOPIC_AUTHORIZATION_FAILED, error
    return error is None


def kafka_python():
    from kafka import KafkaProducer
    from kafka.errors import TopicAuthorizationFailedError

    producer = KafkaProducer(
        bootstrap_servers=bootstrap,
        security_protocol="SASL_PLAINTEXT",
        sasl_mechanism="PLAIN",
        sasl_plain_username=user,
        sasl_plain_password=password,
        max_block_ms=20000,
    )
    try:
        producer.send(topic, b"one").get(timeout=20)
        return True
    except TopicAuthorizationFailedError:
        return False


print("ALLOWED" if {"confluent": confluent, "kafka-python": kafka_python}[client]() else "REFUSED")
