// A budget with everything that is known of it.
import { Text } from "@mantine/core";
import { useState } from "react";
import { To } from "../address";
import { placesOfBudget, show, showLimit, showUsed } from "../api/amount";
import { canTakeCredits, hasCredits, isVendors } from "../api/credits";
import { useChain, useMay, useMayBudget, useMe } from "../api/me";
import { useNames } from "../api/names";
import { useAccount, type Balance } from "../api/queries";
import { between, fromNow, moment } from "../api/time";
import { budgetName, noun } from "../api/words";
import { place } from "../place";
import { Actions } from "./Actions";
import { Amount, Precision } from "./Amount";
import { Bar, fullness, tone } from "./Bar";
import { Boundary } from "./Boundary";
import { Confirm, Held } from "./Confirm";
import { SmallButton } from "./controls";
import { CreditForm, LowBalanceForm } from "./CreditForm";
import { CreditBalance } from "./Credits";
import { CreditTimeline } from "./CreditTimeline";
import { Raises } from "./limit/Raises";
import { PolicyLink } from "./PolicyLink";
import { forecast } from "./forecast";
import { LessAbove } from "./Inherited";
import { Overspend } from "./Overspend";
import { Guarantee } from "./Pool";
import { quote } from "./Same";
import { Note } from "./Say";

/** brief: the page has the history of its credits, and the button that grants them, elsewhere. */
type Props = { budget: Balance; brief?: boolean };

export const BudgetCard = (props: Props) => <Boundary name="This budget" box="budget"><BudgetDetails {...props} /></Boundary>;

function BudgetDetails({ budget: b, brief }: Props) {
  const [deleting, setDeleting] = useState(false);
  const [granting, setGranting] = useState(false);
  const [alerting, setAlerting] = useState(false);
  const isOperators = !useMe().operates && !!b.operator_managed;
  const may = useMayBudget(b.entity, b.subject) && !isVendors(b) && !isOperators;
  const mayDelete = may && !b.default && !b.policy;
  const prepaid = hasCredits(b);
  const takesCredits = !place.root && canTakeCredits(b);
  const isForCredits = prepaid || (takesCredits && Number(b.limit) === 0);
  const mayGrant = useMay("credit:grant", isForCredits ? b.entity : undefined) && !place.root;
  const { zone } = useAccount();
  const name = budgetName(b);
  const names = useNames([b.entity, ...b.scope]);
  const isArchived = useChain(b.entity).data?.items.at(-1)?.stop?.code === "entity_archived";
  const f = isArchived ? { text: "archived", tone: "" } : forecast(b, zone);
  return (
    <section className="budget" aria-label={`${name} of ${b.subject ?? names.name(b.entity)}`}>
      <header>
        <b>{name}</b>
        <span className="note">{b.enforcement === "soft" ? "only warns" : ""}{b.scope.length ? ` with ${b.scope.map(names.name).join(", ")}` : ""}</span>
        <span className={`soon-when ${f.tone}`}>{f.text}</span>
        <Actions of={name} items={[
          { may: may && takesCredits && !brief, label: "Grant credits", run: () => setGranting(true) },
          { may: may && prepaid, label: "Alert on a low balance", run: () => setAlerting(true) },
          { may: mayDelete && prepaid, label: "Delete", run: () => setDeleting(true), danger: true },
        ]} />
      </header>
      {b.default && place.root && <div className="note">From a default for everyone</div>}
      {b.default && !place.root && <div className="note">From a <To page="budgets" q={{ view: "defaults", default: b.default }} underline="always">default budget</To></div>}
      {b.operator_managed && <div className="note">The cluster’s operator has set this limit</div>}
      {b.subject && !b.default && !b.operator_managed && <div className="note">This is an exception to a default budget. Delete it to return to the default.</div>}
      {b.allocated && <div className="note">This amount is set aside from a higher-level budget or credit balance</div>}
      {b.policy && <div className="note">From <PolicyLink id={b.policy} /></div>}
      {prepaid ? <CreditBalance of={b} /> : <Bar budget={b} big />}
      {!!b.overdraft_limit && <Note>The balance may be overdrawn by up to {show(b.capability, b.overdraft_limit)}.</Note>}
      {prepaid && Number(b.in_doubt) > 0 && <Note>{show(b.capability, b.in_doubt)} cannot be spent while a node is down.</Note>}
      {isForCredits && mayGrant && !granting && !brief && <SmallButton mt={6} onClick={() => setGranting(true)}>Grant credits</SmallButton>}
      {granting && <CreditForm budget={b} close={() => setGranting(false)} />}
      {alerting && <LowBalanceForm budget={b} close={() => setAlerting(false)} />}
      {prepaid && !brief && <CreditTimeline budget={b} may={may} />}
      {!prepaid && <Precision value={placesOfBudget(b)}><dl className="parts">
        <div>
          <dt>
            <i className={`used ${tone(fullness(b))}`} />
            Used
          </dt>
          <dd>
            <To plain page="ledger" q={callsOf(b)}>
              <Amount capability={b.capability} value={b.used} />
            </To>
          </dd>
        </div>
        {Number(b.reserved) > 0 && <div><dt><i className="held" />Reserved</dt><dd><Amount capability={b.capability} value={b.reserved} /></dd></div>}
        {Number(b.in_doubt) > 0 && <div><dt><i className="doubt" />In doubt</dt><dd><To plain page="cluster"><Amount capability={b.capability} value={b.in_doubt} /></To></dd></div>}
        <div><dt><i className="free" />Remaining</dt><dd>{b.available == null ? "Unlimited" : <Amount capability={b.capability} value={b.available} />}</dd></div>
        {isDivided(b) && <div><dt>Not set aside</dt><dd><Amount capability={b.capability} value={b.unallocated} /></dd></div>}
        <div><dt>Limit</dt><dd>{b.limit == null ? "None" : <Amount capability={b.capability} value={b.limit} />}</dd></div>
        {!!b.carried && <div><dt>{b.carried < 0 ? "Overage from the last period" : "Carried over"}</dt><dd>{show(b.capability, b.carried)}</dd></div>}
      </dl></Precision>}
      <LessAbove budget={b} />
      {b.entity !== place.root && <Guarantee pool={b} />}
      <Overspend budget={b} />
      {!!b.raised && <Raises id={b.assignment} capability={b.capability} may={may} />}
      {b.resets_at && <Text size="xs" c="dimmed">Resets {fromNow(b.resets_at)}, {moment(b.resets_at, zone)}</Text>}
      {mayDelete && !prepaid && <SmallButton mt={6} color="gray" onClick={() => setDeleting(true)}>Delete budget</SmallButton>}
      {deleting && <Delete budget={b} name={name} close={() => setDeleting(false)} />}
    </section>
  );
}

/** What holds the entity's calls once its own budget is gone. */
function Delete({ budget: b, name, close }: { budget: Balance; name: string; close: () => void }) {
  const { id: account } = useAccount();
  const chain = useChain(b.entity);
  const left = chain.data?.items.flatMap((k) => k.budgets).filter((x) => x.assignment !== b.assignment && x.capability === b.capability && x.available != null && x.enforcement === "hard")
    .sort((x, y) => Number(x.available) - Number(y.available));
  const names = useNames([b.entity, left?.[0]?.entity]);
  const usage = b.limit == null ? "It has no limit." : <><b>{showUsed(b)}</b> of {showLimit(b)} is used.</>;
  return (
    <Confirm title={`Delete “${name}” of ${b.subject ?? names.name(b.entity)}?`} action="Delete" close={close}
      same={{ cli: `budget delete ${quote(account)} ${quote(b.assignment)}`, call: { method: "DELETE", path: `/v1/accounts/${account}/assignments/${b.assignment}` } }}>
      <ul className="says">
        <li>{hasCredits(b) ? "Before you can delete this budget, its remaining credits must be spent or voided." : usage} Any default budget that this budget replaced applies again.</li>
        {left && <li>{left[0] ? <>Of the other budgets that apply, {names.name(left[0].entity)} has the least remaining: <b>{show(b.capability, left[0].available!)}</b>.</> : <b>No other budget shown here limits its {noun(b.capability)}.</b>}</li>}
        <li><Held budgets={[b]} /> The ledger keeps every line.</li>
      </ul>
    </Confirm>
  );
}

/** The ledger's filter for the calls of a budget's present period. */
function callsOf({ entity, subject, period_start }: Balance) {
  const whose = subject?.startsWith("member:") ? { member: subject.slice("member:".length) } : { subject };
  const start = new Date(Math.max(0, Date.parse(period_start) || 0));
  return { entity, ...whose, range: between(start) };
}

/** Below the top of a view, a budget is shown as divided only once a part of it is set aside. */
function isDivided(b: Balance): boolean {
  if (b.unallocated == null) return false;
  return b.entity === place.root || Number(b.set_aside) > 0;
}
