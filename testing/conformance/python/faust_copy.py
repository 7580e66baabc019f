"""A Faust worker that copies records from one topic to another.

    faust_copy.py BOOTSTRAP FROM TO FOLDER
"""
import sys

import faust

bootstrap, source, target, folder = sys.argv[1:]
app = faust.App(
    'copy',
    broker=[f'kafka://{address}' for address in bootstrap.split(',')],
    datadir=folder,
    topic_partitions=4,
    topic_replication_factor=3,
    consumer_auto_offset_reset='earliest',
    broker_session_timeout=6.0,
    broker_heartbeat_interval=1.0,
    key_serializer='raw',
    value_serializer='raw',
)
copies = app.topic(target)


@app.agent(app.topic(source))
async def copy(records):
    async for events in records.take_events(100, within=0.1):
        sent = [await copies.send(key=event.key, value=event.value) for event in events]
        for acknowledged in sent:
            await acknowledged


if __name__ == '__main__':
    sys.argv = [sys.argv[0], 'worker', '--loglevel', 'warn', '--without-web']
    app.main()
