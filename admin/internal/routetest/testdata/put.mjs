// Makes the put on each line of its input with the TypeScript client, and writes a line with the outcome.
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";

const { Admin, AlreadyExistsError, parseJSON, stringifyJSON } = await import(pathToFileURL(process.argv[2]));

for await (const line of createInterface({ input: process.stdin })) {
  const call = parseJSON(line);
  const admin = new Admin({ endpoints: call.endpoint, token: call.token });
  const method = call.operation.replace(/-(.)/g, (_, letter) => letter.toUpperCase());
  const outcome = await admin[method](...call.ids, call.body, { createOnly: call.create_only }).then(
    (body) => ({ body }),
    (error) => (error instanceof AlreadyExistsError ? { exists: true } : { refusal: String(error) }),
  );
  console.log(stringifyJSON(outcome));
}
