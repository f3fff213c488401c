// Runs an OpenID provider on loopback, for the scenario "oidc" and the console's browser test.
//
//   node provider.mjs ISSUER DIR LIFETIME_SECONDS [REDIRECT_URI]
//
// It serves HTTPS with DIR/provider.crt and DIR/provider.key, and writes each signing key to
// DIR/KEY_ID.pem. A client's secret is its ID followed by "-secret". Commands on standard input:
//
//   rotate             sign with a new key from now on; the older keys stay published
//   lifetime SECONDS   change the lifetime of new tokens
//   stop, start        close the port and its connections, or open it again
//
// Events on standard output:
//
//   done COUNT                   it has started and has executed COUNT commands
//   issued CLIENT KEY_ID TOKEN   a client got an access token or an ID token

import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { join } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { URL, URLSearchParams } from "node:url";

import Provider from "oidc-provider";

const [issuer, dir, firstLifetime, redirectURI] = process.argv.slice(2);
const audience = "troupe";
const services = ["java4", "librdkafka", "franz-go"];
const groups = ["staff", "streaming"];

const keys = []; // The first one signs.
let lifetime = Number(firstLifetime);
let provider;
let handle;

const emit = (line) => process.stdout.write(`${line}\n`);

function clients() {
  const all = services.map((id) => ({
    client_id: id, grant_types: ["client_credentials"], response_types: [], redirect_uris: [],
  }));
  if (redirectURI) {
    all.push({ client_id: "console", redirect_uris: [redirectURI] });
  }
  return all.map((client) => ({ ...client, client_secret: `${client.client_id}-secret` }));
}

function configuration() {
  return {
    clients: clients(),
    jwks: { keys },
    cookies: { keys: ["only for tests"] },
    claims: { openid: ["sub"], profile: ["groups"], email: ["email"] },
    conformIdTokenClaims: false, // Put the scopes' claims into the ID token, as most providers do.
    pkce: { required: () => true },
    ttl: { ClientCredentials: () => lifetime, IdToken: () => lifetime },
    extraTokenClaims: () => ({ groups }),
    findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, groups: sub === "guest" ? [] : groups }) }),
    // The library's own pages load fonts from the internet.
    renderError: (ctx, error) => { ctx.body = error; },
    features: {
      devInteractions: { enabled: false },
      clientCredentials: { enabled: true },
      resourceIndicators: {
        defaultResource: (_, client) => (client.clientId === "console" ? undefined : `urn:${audience}`),
        getResourceServerInfo: () => ({ audience, scope: "", accessTokenFormat: "jwt" }),
      },
    },
  };
}

// The library reads its keys only once, so a new instance takes over the port.
function rotate() {
  const kid = `key-${keys.length + 1}`;
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  writeFileSync(join(dir, `${kid}.pem`), privateKey.export({ type: "pkcs8", format: "pem" }), { mode: 0o600 });
  keys.unshift({ ...privateKey.export({ format: "jwk" }), kid, alg: "RS256", use: "sig" });
  provider = new Provider(issuer, configuration());
  provider.on("grant.success", (ctx) => {
    emit(`issued ${ctx.oidc.client.clientId} ${kid} ${ctx.body.id_token ?? ctx.body.access_token}`);
  });
  for (const event of ["server_error", "grant.error", "authorization.error"]) {
    provider.on(event, (_, error) => process.stderr.write(`${event}: ${error} ${error.error_description}\n`));
  }
  handle = provider.callback();
}

// logIn serves the login page, which accepts any name without a password. An empty name cancels.
// The user "guest" is in no group.
async function logIn(request, response) {
  const { params } = await provider.interactionDetails(request, response);
  if (request.method !== "POST") {
    response.setHeader("Content-Type", "text/html");
    response.end('<!doctype html><title>Provider</title><link rel="icon" href="data:,">'
      + '<form method="post"><input name="account"></form>');
    return;
  }
  const accountId = new URLSearchParams(await text(request)).get("account");
  let result = { error: "access_denied", error_description: "the user cancelled the login" };
  if (accountId) {
    const grant = new provider.Grant({ accountId, clientId: params.client_id });
    grant.addOIDCScope(params.scope);
    result = { login: { accountId }, consent: { grantId: await grant.save() } };
  }
  await provider.interactionFinished(request, response, result);
}

const server = createServer(
  { cert: readFileSync(join(dir, "provider.crt")), key: readFileSync(join(dir, "provider.key")) },
  (request, response) => (request.url.startsWith("/interaction/") ? logIn : handle)(request, response),
);

const commands = {
  rotate,
  lifetime: (seconds) => { lifetime = Number(seconds); },
  start: () => once(server.listen(Number(new URL(issuer).port), "127.0.0.1"), "listening"),
  stop: () => {
    server.close();
    server.closeAllConnections();
    return once(server, "close");
  },
};

rotate();
await commands.start();
let count = 0;
emit(`done ${count}`);
for await (const line of createInterface({ input: process.stdin })) {
  const [name, argument] = line.split(" ");
  await commands[name](argument);
  emit(`done ${++count}`);
}
process.exit(0);
