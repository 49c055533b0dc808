// The `html` tag escapes every value, so the names that users have typed stay text.
import type { Integer } from "@bursar-dev/client";
import type { Alert, TreeRow } from "@bursar-dev/client/control";
import { html } from "hono/html";

type HTML = ReturnType<typeof html>;

/** The API counts in a metric's smallest unit, and the metric "credits" has two decimals. */
const unitsPerCredit = 100;

function credits(amount: Integer | null | undefined): string {
  if (amount === null || amount === undefined) return "no limit";
  return (Number(amount) / unitsPerCredit).toLocaleString("en", { minimumFractionDigits: 2 });
}

function page(title: string, content: HTML): HTML {
  return html`<!doctype html>
    <html lang="en">
      <meta charset="utf-8" />
      <title>${title}</title>
      <h1>${title}</h1>
      ${content}
    </html>`;
}

export function signUpPage(): HTML {
  return page(
    "Sign up",
    html`<form method="post" action="/signup">
      <label>Company <input name="company" required /></label>
      <label>Your name <input name="name" required /></label>
      <button>Sign up</button>
    </form>`,
  );
}

export function usagePage(rows: TreeRow[], alert: Alert | undefined): HTML {
  const cells = rows.map(
    (row) => html`<tr><th scope="row">${row.name || row.id}</th><td>${credits(row.used)}</td><td>${credits(row.spendable)}</td></tr>`,
  );
  return page(
    "Credits",
    html`${alert && html`<p role="status">Latest alert: ${alert.event}, at ${alert.at}</p>`}
      <table>
        <tr><th>Name</th><th>Used</th><th>Can spend</th></tr>
        ${cells}
      </table>
      <form method="post" action="/ask">
        <label>Prompt <input name="prompt" required /></label>
        <button>Ask</button>
      </form>`,
  );
}
