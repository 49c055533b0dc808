// Bursar signs its webhooks as Standard Webhooks says. An alert arrives at least once, and in no certain order.
import type { Alert } from "@bursar-dev/client/control";
import { Webhook, WebhookVerificationError } from "standardwebhooks";

/** Alerts keeps each customer's latest alert about its credits. Your own service would store it, or mail the customer. */
export class Alerts {
  readonly #webhook: Webhook;
  readonly #latest = new Map<string, Alert>();

  constructor(secret: string) {
    this.#webhook = new Webhook(secret);
  }

  /** Takes a delivery's body as it was sent. It returns false if the signature is wrong, or the delivery is too old. */
  receive(body: string, headers: Record<string, string>): boolean {
    let alert: Alert;
    try {
      alert = (this.#webhook.verify(body, headers) as { data: Alert }).data;
    } catch (error) {
      if (error instanceof WebhookVerificationError) return false;
      throw error;
    }
    // Other alerts, such as spikes and those of budgets in dollars, are about the vendor's costs.
    const isAboutCredits = alert.event.startsWith("budget.") && alert.capability === "credits";
    if (!alert.customer || !isAboutCredits) return true;
    const isNewer = alert.seq > (this.#latest.get(alert.customer)?.seq ?? 0);
    if (isNewer) this.#latest.set(alert.customer, alert);
    return true;
  }

  latest(customer: string): Alert | undefined {
    return this.#latest.get(customer);
  }
}
