"""Authenticates and prints IN or REFUSED.

    login.py confluent|kafka-python BOOTSTRAP MECHANISM USER PASSWORD

For OAUTHBEARER, the password is the token.
"""

import sys

client, bootstrap, mechanism, user, password = sys.argv[1:6]


def confluent():
    from confluent_kafka import KafkaError
    from confluent_kafka.admin import AdminClient

    refused = []

    def on_error(error):
        if error.code() == KafkaError._AUTHENTICATION:
            refused.append(error)

    if mechanism == "OAUTHBEARER":
        import time

        secret = {"oauth_cb": lambda _: (password, time.time() + 3600)}
    else:
        secret = {"sasl.username": user, "sasl.password": password}
    admin = AdminClient(
        {
            "bootstrap.servers": bootstrap,
            "security.protocol": "SASL_PLAINTEXT",
            "sasl.mechanism": mechanism,
            "error_cb": on_error,
            **secret,
        }
    )
    # poll() runs the OAUTHBEARER token callback.
    admin.poll(1)
    try:
        admin.list_topics(timeout=5)
        return True
    except Exception:
        admin.poll(1)
        if refused:
            return False
        raise


def kafka_python():
    """kafka-python retries failed authentication forever and reports it only in its log."""
    import logging
    import threading

    from kafka.admin import KafkaAdminClient

    outcome = []
    settled = threading.Event()

    class Refusals(logging.Handler):
        def emit(self, record):
            text = record.getMessage() + str(record.exc_info)
            if "SaslAuthenticationFailed" in text or "socket disconnected" in text:
                outcome.append(False)
                settled.set()

    logging.getLogger("kafka").addHandler(Refusals())

    if mechanism == "OAUTHBEARER":
        from kafka.net.sasl.oauth import AbstractTokenProvider

        class Token(AbstractTokenProvider):
            def token(self):
                return password

        secret = {"sasl_oauth_token_provider": Token()}
    else:
        secret = {"sasl_plain_username": user, "sasl_plain_password": password}

    def connect():
        KafkaAdminClient(
            bootstrap_servers=bootstrap,
            security_protocol="SASL_PLAINTEXT",
            sasl_mechanism=mechanism,
            **secret,
        ).list_topics()
        outcome.append(True)
        settled.set()

    threading.Thread(target=connect, daemon=True).start()
    assert settled.wait(30), "neither in nor refused"
    return outcome[0]


print("IN" if {"confluent": confluent, "kafka-python": kafka_python}[client]() else "REFUSED")
