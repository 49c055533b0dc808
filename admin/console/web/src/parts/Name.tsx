import { useNames } from "../api/names";

/** The names of one or more entities, keys, members or tokens. */
export function Name({ id }: { id: string | null | undefined | string[] }) {
  const ids = [id].flat();
  const { name } = useNames(ids);
  return <>{ids.map(name).join(", ")}</>;
}
