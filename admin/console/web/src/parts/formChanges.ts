// Which forms on the screen have changes that are not saved. The fields are read from the document, so no form has to
// report its changes, and none can forget to.

export const dialogSelector = ".mantine-Modal-content";

/** What the fields of each form had before the user first touched the form. */
const firstValues = new Map<Element, string>();

/** Stands for first values that cannot be read back, as after a file was chosen. It equals no values. */
const unknown = "";

/** The form that was submitted last, until its change succeeds or fails. */
let submitted: Element | undefined;

/** The dialog that an element is in, or else its form. A filter of a list holds no work. */
export function formAround(target: EventTarget | null): Element | undefined {
  if (!(target instanceof Element)) return undefined;
  return target.closest(dialogSelector) ?? target.closest("form:not([data-filter])") ?? undefined;
}

function fieldsOf(form: Element) {
  const all = [...form.querySelectorAll<HTMLInputElement>("input, textarea, select")];
  return all.filter((field) => field.type !== "search" && !field.closest(".same"));
}

/** Empty fields are left out, because some appear only when their choices have loaded. */
function valuesOf(form: Element): string {
  const values = fieldsOf(form).map((field) => {
    const isTickable = field.type === "checkbox" || field.type === "radio";
    if (!isTickable) return field.value;
    return field.checked ? `${field.value} ${field.labels?.[0]?.textContent}` : "";
  });
  return JSON.stringify(values.filter(Boolean));
}

/** A dialog that shows its result has no form left. */
function takesInput(form: Element): boolean {
  const hasForm = form.matches("form") || !!form.querySelector("form");
  return hasForm || fieldsOf(form).some((field) => field.type !== "file");
}

function noteTouch({ target }: Event) {
  const form = formAround(target);
  if (form && !firstValues.has(form)) firstValues.set(form, valuesOf(form));
}

/** A file leaves no value in its field, and autofill changes a field that nobody has touched. */
function noteInput({ target, type }: Event) {
  const form = formAround(target);
  if (!form || (target as Element).closest(".same")) return;
  const isFile = type === "drop" || (target as HTMLInputElement).type === "file";
  if (isFile || !firstValues.has(form)) firstValues.set(form, unknown);
}

function noteSubmit({ target }: Event) {
  submitted = formAround(target);
}

/** Watches the document's forms until the signal aborts. */
export function watchForms(signal: AbortSignal) {
  const options = { capture: true, signal };
  for (const type of ["pointerdown", "keydown", "beforeinput"]) addEventListener(type, noteTouch, options);
  for (const type of ["input", "drop"]) addEventListener(type, noteInput, options);
  addEventListener("submit", noteSubmit, options);
}

/** Notes how the change of the form that was submitted last has ended. */
export function noteOutcome(isSaved: boolean) {
  if (submitted && isSaved) firstValues.delete(submitted);
  submitted = undefined;
}

/** The forms and dialogs with changes, in the order in which they were first touched. */
export function unsavedForms(): Element[] {
  for (const form of firstValues.keys()) if (!form.isConnected) firstValues.delete(form);
  return [...firstValues.keys()].filter((form) => takesInput(form) && !isResult(form) && differs(form));
}

const differs = (form: Element) => firstValues.get(form) !== valuesOf(form);

/** The setup of a client below a new secret has fields, but they are no work. */
const isResult = (form: Element) => !form.querySelector("form") && !!form.querySelector('[aria-label="Secret"]');
