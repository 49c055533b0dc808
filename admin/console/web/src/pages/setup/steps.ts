// The steps of the setup, in their order.
export const steps = [
  { id: "owner", name: "Account", task: "Create the account and its owner" },
  { id: "provider", name: "Provider", task: "Connect a provider" },
  { id: "budget", name: "Budget", task: "Set a budget" },
  { id: "key", name: "Key", task: "Create an API key" },
  { id: "call", name: "Test call", task: "Make a test call" },
] as const;

export type Step = (typeof steps)[number]["id"];

/** The project that the setup creates, where members and the first key belong. */
export const firstProject = "general";
