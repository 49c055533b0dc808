// The temporary changes of a limit. Each can be ended before its time.
import { show } from "../../api/amount";
import { del, get } from "../../api/client";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { moment } from "../../api/time";
import { RowButton } from "../controls";
import { Failure } from "../Say";

/** may: end any of them. Without it, a lead ends those of leads. */
type Props = { id: string; capability: string; may?: boolean; name?: string };

const raises = "/v1/accounts/{account}/assignments/{id}/raises";

export function Raises({ id, capability, may, name }: Props) {
  const { id: account, zone } = useAccount();
  const path = { account, id };
  const { data, error } = useAsk(["raises", id], () => get(raises, path));
  const end = useChange((raise: string) => del(`${raises}/{raise}`, { ...path, raise }));
  return (
    <>
      <Failure error={error ?? end.error} />
      <dl className="parts">
        {data?.items.map((r) => (
          <div key={r.id}>
            <dt>
              {name && `${name}: `}
              {Number(r.amount) < 0 ? "Lowered" : "Added"}
              {r.until && ` until ${moment(r.until, zone)}`}
              {r.reason && <small>{r.reason}</small>}
            </dt>
            <dd>
              {show(capability, r.amount)}
              {(may || r.may_undo) && (
                <RowButton
                  ml={6}
                  loading={end.isPending}
                  onClick={() => end.mutate(r.id!)}
                  aria-label={`End the change of ${show(capability, r.amount)}`}
                >
                  End
                </RowButton>
              )}
            </dd>
          </div>
        ))}
      </dl>
    </>
  );
}
