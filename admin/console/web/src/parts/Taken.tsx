import { useQueryClient } from "@tanstack/react-query";
import { useEffect, useRef } from "react";
import { To, type Query } from "../address";

type Props = {
  /** Such as "This name is taken." */
  says?: string;
  /** What has the name, such as "policy". */
  by: string;
  page: string;
  q?: Query;
  /** Closes a form that the address does not know of. */
  close?: () => void;
};

/** The error of a new object's name, with a link to the object that has it. */
export function Taken({ says = "This name is taken.", by, page, q, close }: Props) {
  const text = useRef<HTMLSpanElement>(null);
  const queries = useQueryClient();
  useEffect(() => {
    text.current?.scrollIntoView({ block: "nearest" }); // in a long form the buttons stay in view, and the name does not
    void queries.invalidateQueries(); // the page behind the form may not list that object yet
  }, [queries]);
  return (
    <span ref={text} role="alert">
      {says}{" "}
      <To page={page} q={q} onClick={close} c="inherit" underline="always">
        See the existing {by}
      </To>
    </span>
  );
}
