// Narrows a page to one value of a subject, such as end_user:u-17. There may be millions, so it is typed and not picked.
import { useState } from "react";
import { useAddress } from "../address";
import { Field } from "./controls";

const form = /^[a-z0-9_]{1,32}:.+$/;

export function SubjectFilter() {
  const { set } = useAddress();
  const [text, setText] = useState("");
  const [wrong, setWrong] = useState(false);
  const apply = () => {
    const subject = text.trim();
    if (!form.test(subject)) return setWrong(subject !== "");
    setText("");
    set({ subject, line: undefined });
  };
  return (
    <form data-filter onSubmit={(e) => { e.preventDefault(); apply(); }}>
      <Field size="xs" w={170} aria-label="Tag" placeholder="Tag or end_user:u-17" value={text} error={wrong && "e.g. end_user:u-17"}
        onChange={(text) => { setText(text); setWrong(false); }} />
    </form>
  );
}
