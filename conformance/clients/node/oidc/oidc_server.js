// An OpenID Connect server that issues JWTs. Its argument is the port. Like an agent, it reads one JSON request per
// line on stdin:
//
//   configure {clients: {ID: {secret, audience, redirect_uri}}}   replaces the clients and the signing key
//
// A client with a redirect_uri signs people in: any name with any password, as NAME@example.com. The others use the
// client credentials grant.
'use strict';
const crypto = require('node:crypto');
const { once } = require('node:events');
const http = require('node:http');
const readline = require('node:readline');

const port = Number(process.argv[2]);

function signingKey() {
  const { privateKey } = crypto.generateKeyPairSync('rsa', { modulusLength: 2048 });
  return { ...privateKey.export({ format: 'jwk' }), kid: crypto.randomUUID(), alg: 'RS256', use: 'sig' };
}

function configuration(clients) {
  return {
    jwks: { keys: [signingKey()] },
    clients: Object.entries(clients).map(([id, { secret, redirect_uri }]) => ({
      client_id: id,
      client_secret: secret,
      grant_types: redirect_uri ? ['authorization_code', 'refresh_token'] : ['client_credentials'],
      redirect_uris: redirect_uri ? [redirect_uri] : [],
      response_types: redirect_uri ? ['code'] : [],
    })),
    claims: { openid: ['sub'], email: ['email', 'email_verified'], profile: [] },
    conformIdTokenClaims: false,
    findAccount: (_context, sub) => ({
      accountId: sub,
      claims: () => ({ sub, email: `${sub}@example.com`, email_verified: true }),
    }),
    issueRefreshToken: () => true,
    // A person's token expires soon, so that a test sees it being renewed.
    ttl: { ClientCredentials: 3600, IdToken: 15 },
    features: {
      devInteractions: { enabled: true },
      clientCredentials: { enabled: true },
      resourceIndicators: {
        enabled: true,
        defaultResource: (_context, client) => (clients[client.clientId].audience ? 'urn:conformance' : undefined),
        getResourceServerInfo: (_context, _resource, client) => ({
          scope: '',
          audience: clients[client.clientId].audience,
          accessTokenFormat: 'jwt',
        }),
      },
    },
  };
}

async function main() {
  // Redirect the library's notices to stderr, because stdout is reserved for responses.
  console.info = console.log = console.error;
  const { Provider } = await import('oidc-provider');
  let handle;
  const server = http.createServer((request, response) => handle(request, response));
  await once(server.listen(port, '127.0.0.1'), 'listening');
  for await (const line of readline.createInterface({ input: process.stdin })) {
    handle = new Provider(`http://127.0.0.1:${port}`, configuration(JSON.parse(line).clients)).callback();
    process.stdout.write('{"ok": null}\n');
  }
  process.exit(0);
}
main();
