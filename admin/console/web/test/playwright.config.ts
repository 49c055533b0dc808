// The console in a real browser against a real cluster. `go test ./cmd/bursar/e2e/console ./cmd/bursar/e2e/roles` starts clusters and runs this.
import { defineConfig } from "@playwright/test";

const root = process.getuid?.() === 0; // Chromium's sandbox does not work for root, as in a container of CI

export default defineConfig({
  testDir: ".",
  outputDir: "../node_modules/.test-results",
  timeout: 150_000, // Bounds are for a machine that is overloaded. No test waits for one to pass.
  expect: { timeout: 45_000 },
  workers: 2,
  fullyParallel: true,
  reporter: "list",
  use: {
    viewport: { width: 1360, height: 860 },
    actionTimeout: 45_000,
    contextOptions: { reducedMotion: "reduce" },
    launchOptions: { executablePath: process.env.CHROMIUM, args: ["--disable-gpu", ...(root ? ["--no-sandbox"] : [])] },
  },
});
