import { createTheme, type CSSVariablesResolver } from "@mantine/core";

export const theme = createTheme({
  primaryColor: "indigo",
  primaryShade: { light: 7, dark: 7 },
  defaultRadius: "md",
  fontFamily: "'Inter Variable', system-ui, -apple-system, 'Segoe UI', Roboto, sans-serif",
  fontFamilyMonospace: "ui-monospace, 'SF Mono', Menlo, Consolas, 'DejaVu Sans Mono', monospace",
  headings: { fontWeight: "650" },
  autoContrast: true,
  cursorType: "pointer",
  focusRing: "auto",
  components: {
    Tooltip: { defaultProps: { withArrow: true, openDelay: 250, events: { hover: true, focus: true, touch: false } } },
    Button: { defaultProps: { size: "xs" } },
    Badge: { defaultProps: { tt: "none", fw: 550, radius: "sm" } },
    PasswordInput: { defaultProps: { visibilityToggleButtonProps: { "aria-label": "Show what is typed" } } },
    Select: { defaultProps: { allowDeselect: false } },
    TextInput: { defaultProps: { size: "sm" } },
    Modal: { defaultProps: { centered: false, closeButtonProps: { "aria-label": "Close" }, overlayProps: { backgroundOpacity: 0.35 } } },
  },
});

/** Series colours that stay apart for colour-blind readers, on light and on dark (Okabe and Ito, 2008); the last is for the rest. */
export const palette = ["#0072B2", "#E69F00", "#009E73", "#CC79A7", "#56B4E9", "#D55E00", "#B8A916", "#7B61C4"];
export const restColour = "#9AA0A6";

/** Mantine's grey for secondary text and its red for errors are 3.3:1 on white; WCAG AA asks for 4.5:1. */
export const variables: CSSVariablesResolver = (t) => ({
  variables: {},
  light: { "--mantine-color-error": t.colors.red[9], "--mantine-color-placeholder": t.colors.gray[6], "--mantine-color-dimmed": t.colors.gray[7], "--line": t.colors.gray[2], "--ground": "#f8f9fb", "--mantine-color-body": "#ffffff" },
  dark: { "--mantine-color-error": t.colors.red[4], "--mantine-color-placeholder": t.colors.dark[1], "--mantine-color-dimmed": t.colors.dark[1], "--line": "#2f3237", "--ground": "#17181b", "--mantine-color-body": "#1d1f23" },
});
