// A producer and a member of a group over kafkajs.
//
//   program.js write BOOTSTRAP TOPIC PACE_US   writes numbered records with keys until its input ends. Prints `A NUMBER OFFSET` for
//                                              each that was acknowledged, and `DONE COUNT`
//   program.js read BOOTSTRAP TOPIC            prints `R NUMBER` for each record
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
  // Without idempotence a record may be written twice; with it, only one request may be under way.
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
  // With endless retries it would ask a dead broker for ever. After the usual few it starts anew, and finds who leads now.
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
