import { Admin, Client } from "@bursar-dev/client";

const client = new Client();
await new Admin().syncEntities("quill", "ts-shop", { plan: "trial" }); // sign up
const call = { entities: ["ts-shop"], model: "demo", usage: { input_tokens: 2000, output_tokens: 2000 } }; // one credit
for (let i = 0; i < 4; i++) {
  const decision = await client.check(call);
  if (!decision.allowed) {
    console.log("refused:", decision.message);
    break;
  }
  console.log("allowed"); // call the model here
  await client.ingest([{ id: crypto.randomUUID(), ...call }]);
}
await client.close();
