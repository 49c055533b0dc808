/**
 * What a reader would call broken on the page: text outside its box, an id in place of a name, and a column of dollars
 * with several precisions. It runs in the browser, so it uses nothing from outside. `ids` is a regular expression.
 */
export function flaws(ids: string): string[] {
  const found = new Set<string>();
  const boxes = '.card, .tile, .beside, .budget, .page, [role="gridcell"], td, th, li, button';

  /** An ellipsis and a scroll bar both tell the reader that there is more. */
  function handlesOverflow(e: Element) {
    const style = getComputedStyle(e);
    const shortens = style.textOverflow === "ellipsis" && style.overflowX !== "visible" && style.display !== "flex";
    const scrolls = style.overflowX === "auto" && !e.matches(".beside-body, .rows");
    return shortens || scrolls || style.clipPath !== "none";
  }

  function boxLeftBy(text: Node) {
    const range = document.createRange();
    range.selectNodeContents(text);
    let drawn = range.getBoundingClientRect();
    for (let e = text.parentElement; e; e = e.parentElement) {
      const box = e.getBoundingClientRect();
      if (handlesOverflow(e)) drawn = box;
      if (drawn.width === 0) return;
      const sticksOut = drawn.right > box.right + 4 || drawn.left < box.left - 4; // a wrapped line ends with a space
      if (sticksOut && e.matches(boxes)) return e;
      if (getComputedStyle(e).position === "fixed") return;
    }
  }

  const texts = document.createTreeWalker(document.querySelector("#main")!, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const parent = texts.currentNode.parentElement!;
    const text = texts.currentNode.textContent!.trim();
    if (!text || !parent.checkVisibility({ visibilityProperty: true })) continue;
    const box = boxLeftBy(texts.currentNode);
    if (box)
      found.add(
        `"${text.slice(0, 30)}" in ${parent.localName}.${parent.className} leaves ${box.localName}.${box.className}`,
      );
    const id = new RegExp(ids).exec(text)?.[0];
    const isMeantAsID = parent.closest("code, .difference"); // to be copied, or a stored field
    if (id && !isMeantAsID) found.add(`the id ${id} in "${text.slice(0, 60)}"`);
  }
  if (document.documentElement.scrollWidth > innerWidth) found.add("the page is wider than the screen");

  for (const list of document.querySelectorAll(
    "#main :is(.grid, .treegrid, .card table, .ranking, .soon, .movers, .team-list)",
  )) {
    const decimalsByEdge = new Map<number, number>(); // the amounts of a column end at one edge
    for (const amount of list.querySelectorAll("data")) {
      const decimals = /\$[\d,]+\.?(\d*)$/.exec(amount.textContent)?.[1]?.length;
      if (decimals === undefined || !amount.checkVisibility()) continue;
      const edge = Math.round(amount.getBoundingClientRect().right);
      if ((decimalsByEdge.get(edge) ?? decimals) !== decimals)
        found.add(`${amount.textContent} has another precision than its column`);
      decimalsByEdge.set(edge, decimals);
    }
  }
  return [...found];
}
