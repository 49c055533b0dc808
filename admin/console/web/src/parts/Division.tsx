// How a balance or a budget is divided between what is set aside for teams and what everybody else shares.
import type { Balance } from "../api/queries";
import { Amount } from "./Amount";
import "./credits.css";

export function Division({ of: pool }: { of: Balance }) {
  const { capability, set_aside: setAside, unallocated: rest } = pool;
  if (setAside == null || rest == null) return null;
  return (
    <div className="division" role="group" aria-label="What is set aside">
      <div className="bar big" aria-hidden="true">
        <i className="set-aside" style={{ flexGrow: Number(setAside) }} />
        <i className="not-set-aside" style={{ flexGrow: Number(rest) }} />
      </div>
      <div className="legend">
        <span>
          <i className="set-aside" />
          <b>
            <Amount capability={capability} value={setAside} />
          </b>{" "}
          set aside
        </span>
        <span>
          <i className="not-set-aside" />
          <b>
            <Amount capability={capability} value={rest} />
          </b>{" "}
          not set aside
        </span>
      </div>
    </div>
  );
}
