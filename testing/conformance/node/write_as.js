// Produces one record with kafkajs as the given user and prints ALLOWED or REFUSED.
//
//   write_as.js BOOTSTRAP USER PASSWORD TOPIC
'use strict'

const { Kafka, logLevel } = require('kafkajs')

const [bootstrap, username, password, topic] = process.argv.slice(2)
const kafka = new Kafka({
  brokers: bootstrap.split(','),
  logLevel: logLevel.NOTHING,
  sasl: { mechanism: 'plain', username, password },
  retry: { retries: 0 },
})

function isRefused(error) {
  return Boolean(error) && (error.type === 'TOPIC_AUTHORIZATION_FAILED' || isRefused(error.cause))
}

async function write() {
  const producer = kafka.producer()
  await producer.connect()
  try {
    await producer.send({ topic, messages: [{ value: 'one' }] })
    console.log('ALLOWED')
  } catch (error) {
    if (!isRefused(error)) throw error
    console.log('REFUSED')
  }
  await producer.disconnect()
}

write().catch(error => {
  console.error(error)
  process.exit(1)
})
