// Outside services on this machine, for the forms that test them.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";

/** A server that lists a model at /v1, has two tools at /mcp, and passes every text at /scan. */
export async function serveServices() {
  const tools = [{ name: "search", description: "Searches the web." }, { name: "delete_index" }];
  const server = createServer((request, response) => {
    const send = (body: unknown) => response.setHeader("Content-Type", "application/json").end(JSON.stringify(body));
    if (request.url === "/v1/models") send({ object: "list", data: [{ id: "m" }] });
    else if (request.url === "/scan") send({ action: "NONE" });
    else if (request.url === "/mcp") void json(request).then((message) => send({ jsonrpc: "2.0", id: (message as { id: number }).id, result: { tools } }));
    else response.writeHead(404).end();
  }).listen(0, "127.0.0.1").unref();
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Serves the discovery document that a node reads when it saves an identity provider. It ends with the worker. */
export async function startIssuer() {
  let issuer = "";
  const server = createServer((_, response) => {
    response.setHeader("Content-Type", "application/json");
    response.end(
      JSON.stringify({ issuer, authorization_endpoint: `${issuer}/auth`, token_endpoint: `${issuer}/token` }),
    );
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return issuer;
}
