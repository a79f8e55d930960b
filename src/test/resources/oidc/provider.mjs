// Runs the npm package oidc-provider on loopback for ExternalOidcProvider, and prints its issuer.
// Everybody who is sent to it is signed in at once, as the account that the test has chosen.
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';

const { default: Provider } = await import(pathToFileURL(process.argv[2]));
const state = { keyRequests: 0 };
let issuer;
let provider;
let handle;

function createProvider() {
  provider = new Provider(issuer, {
    clients: [{ client_id: state.clientId, client_secret: state.clientSecret, redirect_uris: state.redirectUris }],
    jwks: { keys: state.keys },
    claims: { openid: ['sub'], profile: ['preferred_username', 'groups'], email: ['email'] },
    conformIdTokenClaims: state.claimsOnlyInUserInfo,
    pkce: { required: () => true },
    features: { devInteractions: { enabled: false } },
    findAccount: (_, accountId) => ({ accountId, claims: () => state.account }),
  });
  handle = provider.callback();
}

async function signIn(request, response) {
  const { params } = await provider.interactionDetails(request, response);
  const accountId = state.account.sub;
  const grant = new provider.Grant({ accountId, clientId: state.clientId });
  grant.addOIDCScope(params.scope);
  await provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}

const server = createServer(async (request, response) => {
  if (request.url === '/test') {
    const changes = await json(request);
    Object.assign(state, changes);
    if (changes.keys) createProvider();
    response.end(String(state.keyRequests));
  } else if (state.down) {
    request.socket.destroy();
  } else if (request.url.startsWith('/interaction/')) {
    await signIn(request, response);
  } else {
    if (request.url === '/jwks') state.keyRequests++;
    handle(request, response);
  }
});
server.listen(0, '127.0.0.1', () => {
  issuer = `http://127.0.0.1:${server.address().port}`;
  console.log(`issuer=${issuer}`);
});

// Ends with the test's JVM.
process.stdin.on('end', () => process.exit()).resume();
