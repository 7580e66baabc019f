// A kafkajs producer and group consumer.
//
//   program.js write BOOTSTRAP TOPIC PACE_US
//     Produces numbered, keyed records until stdin is closed. Prints `A NUMBER OFFSET` for each
//     acknowledged record and `DONE COUNT` at the end.
//   program.js read BOOTSTRAP TOPIC
//     Prints `R NUMBER` for each record.
'use strict'

const { writeSync } = require('fs')
const { Kafka, logLevel } = require('kafkajs')

const RETRY = { initialRetryTime: 20, maxRetryTime: 200, retries: 1000000 }
// Record n has the key n % KEYS.
const KEYS = 16

const [command, bootstrap, topic, paceUs] = process.argv.slice(2)
const say = line => writeSync(1, line + '\n')
const sleep = ms => new Promise(resolve => setTimeout(resolve, ms))
const kafka = new Kafka({
  clientId: 'program',
  brokers: bootstrap.split(','),
  logLevel: logLevel.ERROR,
  requestTimeout: 6000,
  connectionTimeout: 1000,
})

async function write() {
  let over = false
  process.stdin.resume()
  process.stdin.on('end', () => { over = true })
  // Idempotence prevents duplicates. kafkajs then allows only one in-flight request.
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1, retry: RETRY })
  await producer.connect()
  let sent = 0
  let due = performance.now()
  while (!over) {
    const messages = []
    do {
      messages.push({ key: String(sent % KEYS), value: String(sent) })
      sent++
      due += Number(paceUs) / 1000
    } while (due < performance.now())
    await producer.send({ topic, acks: -1, messages })
    messages.forEach(message => say(`A ${message.value}`))
    await sleep(Math.max(0, due - performance.now()))
  }
  await producer.disconnect()
  say(`DONE ${sent}`)
  process.exit(0)
}

async function read() {
  // With unlimited retries, the consumer would retry a dead broker forever. With the default limit,
  // it restarts and finds the new leader.
  const consumer = kafka.consumer({ groupId: topic + '-readers', sessionTimeout: 6000, heartbeatInterval: 1000 })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => say(`R ${message.value}`) })
}

const commands = { write, read }
commands[command]().catch(error => {
  say(`E ${error.stack}`)
  process.exit(1)
})
