// `npm run lint`. Every script is linted, tests included, except those in eslint.unlinted.txt, which are older than the linter.
// That list only shrinks: take a file off it when you rewrite the file.
import { readFileSync } from "node:fs";
import { join } from "node:path";

import js from "@eslint/js";
import reactHooks from "eslint-plugin-react-hooks";
import { defineConfig, globalIgnores } from "eslint/config";
import tseslint from "typescript-eslint";

const unlinted = readFileSync(join(import.meta.dirname, "eslint.unlinted.txt"), "utf8").trim().split("\n");

export default defineConfig(
  globalIgnores([...unlinted, "src/api/schema.d.ts"]),
  js.configs.recommended,
  tseslint.configs.recommended,
  {
    // Rules that need types, such as the one that finds a missing await.
    files: ["{src,test}/**/*.{ts,tsx}"],
    extends: [tseslint.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
  },
  { files: ["src/**/*.{ts,tsx}"], extends: [reactHooks.configs.flat.recommended] },
);
