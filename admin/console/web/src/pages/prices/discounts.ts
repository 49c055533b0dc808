// The API has two discounts, which multiply: one off a seller's list prices, for operators, and a provider's price
// factor. The console has one. It changes the kind that a name has already, and otherwise prefers the first.
import { api, take, type Schemas } from "../../api/client";
import { shift } from "../../api/decimal";
import { put, send, type Write } from "../../api/edit";
import type { Provider } from "../../api/providers";
import { previewOf } from "../../parts/Preview";

/** With a provider, it is that provider's price factor. */
export type Discount = { name: string; percent: string; provider?: Provider };

/** 100 less a decimal, exactly. */
function restOf100(decimal: string): string {
  const places = decimal.split(".")[1]?.length ?? 0;
  const rest = BigInt(shift("100", places)) - BigInt(shift(decimal, places));
  return shift(rest.toString(), -places);
}

export function discountsOf(ofSellers: Schemas["PriceDiscount"][], providers: Provider[]): Discount[] {
  const lowering = providers.filter((p) => p.price_factor && Number(p.price_factor) < 1);
  return [
    ...ofSellers.map((d) => ({ name: d.name!, percent: d.percent })),
    ...lowering.map((provider) => ({
      name: provider.id!,
      percent: restOf100(shift(provider.price_factor!, 2)),
      provider,
    })),
  ];
}

/** The write that sets a discount. 0 percent ends it. */
export function discountWrite(account: string, { name, percent, provider }: Discount): Write {
  const ends = percent === "0";
  if (!provider) {
    const write = put(["prices", "discounts", ...name.split("/")], { percent });
    return ends ? { method: "DELETE", path: write.path } : write;
  }
  const owner = provider.own ? ["accounts", account] : [];
  const body = ends ? {} : { price_factor: shift(restOf100(percent), -2) };
  return { ...put([...owner, "providers", name], body), from: { price_factor: provider.price_factor } };
}

export function saveDiscount(discount: Discount, account: string): Promise<unknown> {
  const write = discountWrite(account, discount);
  return write.method === "DELETE" ? take(api.DELETE(write.path as never, {} as never)) : send(write);
}

/** Whether a provider's discount must be its factor: it has one, is one account's, or is named after no seller. */
export async function needsFactor(account: string, provider: Provider): Promise<boolean> {
  if (provider.own || provider.price_factor) return true;
  const { warnings } = await previewOf(discountWrite(account, { name: provider.id!, percent: "1" }));
  return warnings.some((w) => w.code === "matches_nothing");
}
