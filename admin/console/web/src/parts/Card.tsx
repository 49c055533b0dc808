import { Title } from "@mantine/core";
import type { ReactNode } from "react";
import { place } from "../place";
import { Precision } from "./Amount";
import { Boundary } from "./Boundary";
import { Frozen, StopBesideBudgets } from "./Stopped";

/** The head of a page: its name, what chooses what is shown, and what stops all calls. */
export function Head({ title, note, children }: { title: string; note?: ReactNode; children?: ReactNode }) {
  return (
    <>
      <header className="head"><Title order={1} size="h3">{title}</Title>{note && <div className="head-note">{note}</div>}<div className="head-tools">{children}</div></header>
      <Frozen />
      {place.root && <StopBesideBudgets entity={place.root} />}
    </>
  );
}

type CardProps = {
  title: string;
  /** Its dollars stand in columns, with so many decimals. */
  places?: number;
  note?: ReactNode;
  tools?: ReactNode;
  wide?: boolean;
  children: ReactNode;
};

export function Card({ title, note, tools, wide, places, children }: CardProps) {
  return (
    <section className={wide ? "card wide" : "card"} aria-label={title}>
      <header><h2>{title}</h2>{note && <span className="note">{note}</span>}{tools && <div className="card-tools">{tools}</div>}</header>
      <Boundary name={title}><Precision value={places}>{children}</Precision></Boundary>
    </section>
  );
}

/** A form or a list that needs no more than the width of a sentence. */
export const Box = ({ children }: { children: ReactNode }) => <section className="card settings"><Boundary name="This card">{children}</Boundary></section>;
