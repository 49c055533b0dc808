// <bursar-governance>: budgets, refusals and requests of one customer or team, inside a page of yours.
//
//   <script type="module" src="https://bursar.example/console/embed.js"></script>
//   <bursar-governance account="acme" entity="org-7"></bursar-governance>
//   <script type="module">
//     document.querySelector("bursar-governance").token = () => fetch("/bursar-token").then((r) => r.text());
//   </script>
//
// It is a frame, so neither page can read the other. The token, which your server gets from POST …/embeds, goes in by
// message: never in an address, a cookie or a storage. It follows the page's font and color-scheme;
// --bursar-primary, --bursar-font and --bursar-scheme (light or dark) override them. Its height is that of the element.
const home = new URL(".", import.meta.url);
const prefersDark = matchMedia("(prefers-color-scheme: dark)");
const patienceMS = 10_000;

class BursarGovernance extends HTMLElement {
  /** Returns a fresh token. It is called at the start, and again when the one before has expired. */
  token = this.token ?? (async () => { throw new Error("bursar-governance: set its property token to a function that returns a token (be_…)"); });

  #frame;

  connectedCallback() {
    this.#frame = document.createElement("iframe");
    this.#frame.src = new URL(`governance.html?account=${encodeURIComponent(this.getAttribute("account") ?? "")}`, home);
    this.#frame.title = this.getAttribute("title") ?? "Budgets";
    Object.assign(this.#frame.style, { border: 0, width: "100%", height: "100%", display: "block", colorScheme: "normal" });
    this.replaceChildren();
    this.style.display = "block";
    if (!parseFloat(getComputedStyle(this).height)) this.style.height = "640px"; // the page's styles give it none
    this.replaceChildren(this.#frame);
    addEventListener("message", this.#answer);
    prefersDark.addEventListener("change", this.#restyle);
    for (let above = this.parentElement; above; above = above.parentElement) this.#switches.observe(above, { attributes: true });
  }

  disconnectedCallback() {
    removeEventListener("message", this.#answer);
    prefersDark.removeEventListener("change", this.#restyle);
    this.#switches.disconnect();
  }

  #look() {
    const style = getComputedStyle(this);
    const own = (name) => style.getPropertyValue(`--bursar-${name}`).trim();
    const dark = style.colorScheme.includes("dark") && (prefersDark.matches || !style.colorScheme.includes("light"));
    return { primary: own("primary"), font: own("font") || style.fontFamily, scheme: own("scheme") || (dark ? "dark" : "light") };
  }

  #restyle = () => this.#frame.contentWindow?.postMessage({ bursar: "look", look: this.#look() }, home.origin);

  /** A page switches its theme by a class or an attribute of an element above this one. */
  #switches = new MutationObserver(this.#restyle);

  #answer = async ({ source, origin, data }) => {
    if (source !== this.#frame.contentWindow || origin !== home.origin || data?.bursar !== "token") return;
    this.#restyle(); // the view shows that it is loading
    const reply = (answer) => source.postMessage({ bursar: "token", entity: this.getAttribute("entity"), look: this.#look(), ...answer }, home.origin);
    const timer = setTimeout(() => reply({ error: `its token function did not answer in ${patienceMS / 1000} seconds` }), patienceMS);
    const answer = await (async () => ({ token: (await this.token()).trim() }))().catch((e) => ({ error: String(e?.message ?? e) }));
    clearTimeout(timer);
    reply(answer); // also a late one, with which the view loads after all
  };
}

if (!customElements.get("bursar-governance")) customElements.define("bursar-governance", BursarGovernance);
