// Email addresses, as a mail program or a spreadsheet gives them.

/** A name before an address in angle brackets. It may have a comma, but then no dot: that is a mistyped address. */
const displayName = /(?:"[^"\n]*"|(?<=^|[,;>\n])(?:[^@.,;<>\n]*,)?[^@,;<>\n]*)\s*(?=<[^<>]*@)/g;

const wordsOf = (text: string) => text.split(/[\s,;:<>"“”()[\]]+/).map((w) => w.replace(/^['‘]+|['’.!?]+$/g, ""));
const isAddress = (word: string) => word.includes("@");
const endsAsDomain = (word: string) => /\w\.[a-z]{2,}$/i.test(word);

/** What an item of a list has that may be meant as an address, and is none. Other words beside an address are a name. */
function unreadIn(item: string): string[] {
  const words = wordsOf(item);
  if (words.some(isAddress)) return words.filter((word) => !isAddress(word) && endsAsDomain(word));
  return words.some(Boolean) ? [item.trim()] : [];
}

/** `name` is that of a sole address, and `fault` points out what is no address. */
export function readAddresses(text: string) {
  const bare = text.replace(displayName, " ");
  const emails = [...new Set(wordsOf(bare.toLowerCase()).filter(isAddress))];
  const [unread] = bare.split(/[,;\n]/).flatMap(unreadIn);
  const name = emails.length === 1 ? text.match(displayName)?.[0].replaceAll('"', "").trim() : undefined;
  const fault = unread && `“${unread}” is not an email address. Write it as ada@acme.test, or remove it.`;
  return { emails, name, fault };
}
