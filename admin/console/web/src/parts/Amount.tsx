import { Tooltip } from "@mantine/core";
import { createContext, useContext } from "react";
import { brief, decimalsOf, exact, fixed, nameOf, show, showRemaining, type Amount as Value } from "../api/amount";

type Props = { capability: string; value: Value | null | undefined; short?: boolean; remaining?: boolean };

/** The decimals of all dollars inside it, for single calls and prices. Elsewhere they are cents. */
export const Precision = createContext<number | undefined>(undefined);

/** An amount: rounded to be read, with every digit where it is pointed at, and the integer of the API in the page. */
export function Amount({ capability, value, short, remaining }: Props) {
  const places = useContext(Precision);
  if (value === null || value === undefined) return <>–</>;
  const inFull = remaining ? showRemaining : show;
  const text = capability === "usd" && places ? fixed(value, places) : (short ? brief : inFull)(capability, value);
  const whole = `${capability === "usd" ? "$" : ""}${exact(capability, value)}`;
  const data = <data value={value.toString()}>{text}</data>;
  if (decimalsOf(capability) === 0 && !short) return data;
  const isExact = text.replace(/(\.\d*?)0*$/, "$1").replace(/\.$/, "") === whole; // but for trailing zeros
  return isExact ? data : <Tooltip label={`${whole}${capability === "usd" ? "" : ` ${nameOf(capability).toLowerCase()}`}`}>{data}</Tooltip>;
}
