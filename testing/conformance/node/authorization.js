// Runs an OAuth authorization server (oidc-provider) on a free local port. Prints one line of JSON
// with its address and a signed token for the client `alice`, then serves until it is killed.
'use strict'

const http = require('node:http')
const { Provider } = require('oidc-provider')

// The token audience that the brokers expect.
const AUDIENCE = 'kafka'
const SECRET = 'alice-secret'

const server = http.createServer()
server.listen(0, '127.0.0.1', async () => {
  const issuer = `http://127.0.0.1:${server.address().port}`
  const provider = new Provider(issuer, {
    clients: [
      {
        client_id: 'alice',
        client_secret: SECRET,
        grant_types: ['client_credentials'],
        redirect_uris: [],
        response_types: [],
      },
    ],
    features: {
      clientCredentials: { enabled: true },
      devInteractions: { enabled: false },
      resourceIndicators: {
        enabled: true,
        defaultResource: () => `urn:${AUDIENCE}`,
        getResourceServerInfo: () => ({
          scope: '',
          audience: AUDIENCE,
          accessTokenFormat: 'jwt',
          accessTokenTTL: 3600,
        }),
      },
    },
  })
  server.on('request', provider.callback())
  const answer = await fetch(`${issuer}/token`, {
    method: 'POST',
    headers: { Authorization: `Basic ${Buffer.from(`alice:${SECRET}`).toString('base64')}` },
    body: new URLSearchParams({ grant_type: 'client_credentials' }),
  })
  const { access_token: token } = await answer.json()
  console.log(JSON.stringify({ issuer, keys: `${issuer}/jwks`, tokens: `${issuer}/token`, token }))
})
