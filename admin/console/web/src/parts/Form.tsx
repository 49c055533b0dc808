// The frame of every form: its fields, then one box of warnings and one button that saves.
import { Button, Group, Modal, Stack, type ModalProps, type StackProps } from "@mantine/core";
import { useContext, useState, type FormEvent } from "react";
import type { TakenProblem } from "../api/edit";
import { Objected, type CheckedSave } from "./CheckedSave";
import { Failure } from "./Say";
import { WarningBox } from "./Warning";

type FormProps = Omit<StackProps, "title"> & { submit: () => unknown };

export function Form({ submit, ...stack }: FormProps) {
  const [element, place] = useState<HTMLElement | null>(null);
  function onSubmit(e: FormEvent) {
    e.preventDefault();
    submit();
  }
  return (
    <form onSubmit={onSubmit}>
      <WarningBox value={{ element, place }}>
        <Stack gap="sm" {...stack} />
      </WarningBox>
    </form>
  );
}

type DialogProps = FormProps & Pick<ModalProps, "title" | "size"> & { close: () => void };

export function FormDialog({ title, size, close, ...form }: DialogProps) {
  return (
    <Modal opened onClose={close} title={title} size={size}>
      <Form {...form} />
    </Modal>
  );
}

type ButtonsProps = {
  /** A change, or a checked one. */
  save: { isPending: boolean; error: TakenProblem | null } & Partial<Omit<CheckedSave, "isPending" | "error">>;
  label: string;
  disabled?: boolean;
  close: () => void;
};

/** The end of a form. After an objection its button saves anyway, but Enter does not. */
export function SaveButtons({ save, label, disabled, close }: ButtonsProps) {
  const { place } = useContext(WarningBox);
  const { objection } = save;
  return (
    <>
      {objection && <Objected to={objection} retry={save.submit} />}
      {save.error && !save.error.shownAtName && (
        <div ref={bringIntoSight}>
          <Failure error={save.error} />
        </div>
      )}
      <div className="preview-place" />
      <Group justify="end" gap="xs" className="form-buttons">
        <div ref={place} className="warnings" tabIndex={0} />
        <Button variant="default" onClick={close}>
          Cancel
        </Button>
        <Button
          key={objection ? "anyway" : "save"}
          type={objection ? "button" : "submit"}
          onClick={objection && save.anyway}
          loading={save.isPending}
          disabled={disabled}
        >
          {objection ? "Save anyway" : label}
        </Button>
      </Group>
    </>
  );
}

/** In a long form the buttons stay in view, and the place of the error does not. */
function bringIntoSight(element: HTMLElement | null) {
  element?.scrollIntoView({ block: "center" });
}
