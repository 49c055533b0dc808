// Performs the jobs of the clients' benchmark in cmd/bursar/e2e/clients: one JSON line in, one out.
// The argument is the URL of the compiled package.
import { Agent, request as httpRequest } from "node:http";
import { performance } from "node:perf_hooks";
import process from "node:process";
import { createInterface } from "node:readline";
import { URL } from "node:url";

const bursar = await import(process.argv[2]);

const minWarmUp = 50;

function mustBeAllowed(decision) {
  if (!decision.allowed || decision.degraded) throw new Error(decision.code);
}

const withClient = (operate) => (job) => {
  const client = new bursar.Client({ endpoints: job.endpoints, token: job.token });
  return { operate: () => operate(client, job.request), close: () => client.close() };
};

// Each returns the job's operation and its end, or nothing if its library is missing.
const jobs = {
  check: withClient(async (client, request) => mustBeAllowed(await client.check(request))),
  call: withClient((client, request) => client.withReservation(request, (reservation) => reservation.report(request.usage))),
  ingest: withClient(async (client, { account, entities, usage }) => {
    const { rejected } = await client.ingest([{ id: bursar.newEventID(), account, entities, usage }]);
    if (rejected.length > 0) throw new Error(rejected[0].detail);
  }),
  bare({ endpoints, token, request, workers }) {
    const agent = new Agent({ keepAlive: true, maxFreeSockets: workers });
    const { hostname, port } = new URL(endpoints[0]);
    const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
    const post = (resolve, reject) => {
      const sent = httpRequest({ agent, hostname, port, path: "/v1/check", method: "POST", headers }, (response) => {
        let text = "";
        response.setEncoding("utf8");
        response.on("data", (chunk) => (text += chunk));
        response.on("end", () => resolve(text));
      });
      sent.on("error", reject);
      sent.end(JSON.stringify(request));
    };
    return { operate: async () => mustBeAllowed(JSON.parse(await new Promise(post))), close: () => agent.destroy() };
  },
  async redis(job) {
    const redis = await import("redis").catch(() => undefined);
    if (!redis) return undefined;
    const client = await redis.createClient({ url: `redis://${job.redis}` }).connect();
    return { operate: () => client.incrBy("bench", 1), close: () => client.quit() };
  },
};

async function measure(operate, times, workers) {
  const result = { errors: 0 };
  const durations = [];
  let left = times;
  const work = async () => {
    while (left-- > 0) {
      const began = performance.now();
      try {
        await operate();
      } catch (error) {
        result.errors++;
        result.error = String(error);
      }
      durations.push(performance.now() - began);
    }
  };
  const began = performance.now();
  const cpuBefore = process.cpuUsage();
  await Promise.all(Array.from({ length: workers }, work));
  const { user, system } = process.cpuUsage(cpuBefore);
  result.seconds = (performance.now() - began) / 1e3;
  result.cpu_seconds = (user + system) / 1e6;
  durations.sort((a, b) => a - b);
  result.p50_ms = durations[Math.floor(0.5 * times)];
  result.p99_ms = durations[Math.floor(0.99 * times)];
  return result;
}

async function perform(job) {
  const running = await jobs[job.do](job);
  if (!running) return { missing: job.do };
  await measure(running.operate, Math.max(job.workers, minWarmUp), job.workers);
  const result = await measure(running.operate, job.times, job.workers);
  await running.close();
  return result;
}

for await (const line of createInterface({ input: process.stdin })) {
  process.stdout.write(JSON.stringify(await perform(JSON.parse(line))) + "\n");
}
