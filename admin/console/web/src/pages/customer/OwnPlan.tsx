// The plan of an embedded view's customer, which only the vendor changes.
import { Stack } from "@mantine/core";
import { Head } from "../../parts/Card";
import { CustomerCredits } from "../../parts/Credits";
import { PlanCard } from "../../parts/Plan";
import { place } from "../../place";

export function OwnPlan() {
  return (
    <div className="page">
      <Head title="Plan" />
      <Stack gap="sm" maw={640}>
        <PlanCard entity={place.root} name={place.root} />
        <CustomerCredits />
      </Stack>
    </div>
  );
}
