/** The percentages of its limit at which a new budget alerts, whichever form makes it. */
export const usualThresholds = [50, 80, 100];
