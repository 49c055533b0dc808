import react from "@vitejs/plugin-react";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { defineConfig, type Plugin } from "vite";

// Notes what dist was built from; a Go test compares (console_test.go), so a forgotten build is noticed without Node.
// The generated types are left out: they change with every comment in the API.
const source = /^(src|public)\/(?!api\/schema\.d\.ts$)|^[^/]+\.(html|json|ts|cjs)$/;
const stamp: Plugin = {
  name: "stamp",
  writeBundle({ dir }) {
    const sum = createHash("sha256");
    const files = ["", "src", "public"].flatMap((folder) =>
      readdirSync(folder || ".", { recursive: folder !== "", withFileTypes: true }).filter((f) => f.isFile()).map((f) => join(f.parentPath, f.name)));
    for (const f of files.filter((f) => source.test(f)).sort()) sum.update(`${f}\0`).update(readFileSync(f)).update("\0");
    writeFileSync(join(dir!, "built-from"), `${sum.digest("hex")}\n`);
  },
};

const node = process.env.BURSAR_ADMIN ?? "http://127.0.0.1:7080";

export default defineConfig({
  base: "./",
  plugins: [react(), stamp],
  server: { proxy: { "/v1": node, "/console/session": node } },
  build: {
    outDir: "../dist",
    emptyOutDir: true,
    reportCompressedSize: false,
    assetsInlineLimit: 0,
    license: { fileName: "licenses.md" },
    modulePreload: { polyfill: false },
    rolldownOptions: {
      input: ["index.html", "governance.html"],
      output: {
        // Names without hashes: a rebuild changes files, it does not move them. The server revalidates by ETag.
        entryFileNames: "[name].js",
        chunkFileNames: "[name].js",
        assetFileNames: "[name][extname]",
        codeSplitting: {
          groups: [
            { name: "vendor", test: /node_modules\/(?!echarts|zrender)/, priority: 2 }, // first, or what both use goes with the charts
            { name: "charts", test: /node_modules\/(echarts|zrender)/, priority: 1 },
          ],
        },
      },
    },
  },
});
