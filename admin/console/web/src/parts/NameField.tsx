// The name of a new object that has only an ID, such as a provider or a log export. Any name is taken.
import { useState, type ReactNode } from "react";
import { idOfName } from "../api/words";
import { Field } from "./controls";

type Props = {
  /** The ID. */
  value: string;
  onChange: (id: string) => void;
  placeholder: string;
  error?: ReactNode;
  "data-autofocus"?: boolean;
};

export function NameField({ value: id, onChange, ...look }: Props) {
  const [typed, setTyped] = useState("");
  const name = idOfName(typed) === id ? typed : id; // the form may have chosen another
  function write(text: string) {
    setTyped(text);
    onChange(idOfName(text));
  }
  return (
    <Field
      {...look}
      label="Name"
      description={id !== name.trim() && `It will be listed as “${id}”.`}
      inputWrapperOrder={["label", "input", "description", "error"]}
      value={name}
      onChange={write}
      required
    />
  );
}
