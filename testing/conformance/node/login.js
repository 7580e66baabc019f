// Authenticates with kafkajs and prints IN or REFUSED.
//
//   login.js BOOTSTRAP MECHANISM USER PASSWORD
//
// For OAUTHBEARER, the password is the token.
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
    // After rejecting a token, the broker expects an acknowledgement. kafkajs sends its next
    // request instead, so the broker closes the connection.
    const isEnded = mechanism === 'OAUTHBEARER' && isConnected && (error.cause ?? error).retriable
    if (!isEnded && !(error instanceof KafkaJSSASLAuthenticationError) && error.name !== 'KafkaJSSASLAuthenticationError') throw error
    console.log('REFUSED')
  }
}

login().catch(error => {
  console.error(error)
  process.exit(1)
})
