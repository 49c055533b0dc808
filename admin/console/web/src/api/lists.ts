// The bounds of lists that grow with an account. A page reads such a list as it is scrolled, or with readPages.
// It draws the list in a Grid, which has only the rows in view, with usePaged, or in a longPicker.

/** The most rows or options that are drawn at once. */
export const mostDrawn = 100;

/** The most items that are read ahead, to be searched and sorted in the browser. */
export const mostRead = 20_000;

/** Props of a Select or MultiSelect with many options. Typing finds those that are not drawn. */
export const longPicker = { searchable: true, limit: mostDrawn };

type Page = { items: unknown[]; next?: string | null };

/** Joins a list's pages until they have `most` items. The result has a `next` if the list goes on. */
export async function readPages<P extends Page>(read: (after?: string) => Promise<P>, most = mostRead): Promise<P> {
  let page = await read();
  const items = [...page.items];
  while (page.next && items.length < most) {
    page = await read(page.next);
    items.push(...page.items);
  }
  return { ...page, items };
}
