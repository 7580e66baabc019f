// Logs in over kafkajs, and prints IN or REFUSED.
//
//   login.js BOOTSTRAP MECHANISM USER PASSWORD
//
// The password of OAUTHBEARER is a token.
'use strict'

const { Kafka, KafkaJSSASLAuthenticationError, logLevel } = require('kafkajs')

const [bootstrap, mechanism, username, password] = process.argv.slice(2)
const sasl =
  mechanism === 'OAUTHBEARER'
    ? { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: password }) }
    : { mechanism: mechanism.toLowerCase(), username, password }
const kafka = new Kafka({
  brokers: bootstrap.split(','),
  logLevel: logLevel.NOTHING,
  sasl,
  retry: { retries: 0 },
})

async function login() {
  const admin = kafka.admin()
  let isConnected = false
  try {
    await admin.connect()
    isConnected = true
    await admin.listTopics()
    console.log('IN')
    await admin.disconnect()
  } catch (error) {
    // The broker waits for a word after it has refused a token, and ends the connection when kafkajs sends another request.
    const isEnded = mechanism === 'OAUTHBEARER' && isConnected && (error.cause ?? error).retriable
    if (!isEnded && !(error instanceof KafkaJSSASLAuthenticationError) && error.name !== 'KafkaJSSASLAuthenticationError') throw error
    console.log('REFUSED')
  }
}

login().catch(error => {
  console.error(error)
  process.exit(1)
})
