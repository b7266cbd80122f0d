import { useState } from 'preact/hooks'
import { Confirm } from '#extensions/console/web/components/dialog.tsx'
import { formatCount } from '#extensions/console/web/components/format.ts'
import { Waiting } from '#extensions/console/web/components/notice.tsx'
import { Table, type Column } from '#extensions/console/web/components/table.tsx'
import { Ago } from '#extensions/console/web/components/time.tsx'
import { toast } from '#extensions/console/web/components/toast.tsx'
import { call } from '#extensions/console/web/shell/api.ts'
import { href } from '#extensions/console/web/shell/router.ts'
import { useMay } from '#extensions/console/web/shell/session.tsx'
import { useQueue, type Queue } from './queue.ts'

type Request = Queue['items'][number]

const DECISIONS = [
  {
    verb: 'approve',
    title: 'Approve',
    done: 'approved',
    effect: 'It replaces their current Plan.',
  },
  {
    verb: 'reject',
    title: 'Reject',
    done: 'rejected',
    effect: 'They keep their account, and may ask again.',
  },
] as const

/** The request is kept as the operator saw it, even if the developer changes it while the dialog is open. */
type PendingDecision = { readonly request: Request; readonly decision: (typeof DECISIONS)[number] }

const COLUMNS: readonly Column<Request>[] = [
  {
    id: 'email',
    title: 'Developer',
    cell: ({ consumer, email }) => <a href={href(['consumers', consumer])}>{email}</a>,
    sort: ({ email }) => email,
    isText: true,
  },
  {
    id: 'plan',
    title: 'Plan',
    cell: ({ plan }) => <a href={href(['plans', plan])}>{plan}</a>,
    sort: ({ plan }) => plan,
    isWide: true,
  },
  { id: 'note', title: 'Note', cell: ({ note }) => note, isWide: true, isText: true },
  { id: 'portal', title: 'Portal', cell: ({ portal }) => portal, isWide: true },
  {
    id: 'requested',
    title: 'Requested',
    cell: ({ requestedAt }) => <Ago time={requestedAt} />,
    sort: ({ requestedAt }) => requestedAt,
    isWide: true,
  },
]

/** `#/approvals`: the developers who wait for a Plan, oldest first. */
export function ApprovalsPage() {
  const { data, error } = useQueue()
  const [deciding, setDeciding] = useState<PendingDecision | null>(null)
  const buttons: Column<Request> = {
    id: 'decision',
    title: 'Decision',
    cell: (request) =>
      DECISIONS.map((decision) => (
        <button
          key={decision.verb}
          type="button"
          class="plain"
          aria-label={`${decision.title} ${request.email}`}
          onClick={() => setDeciding({ request, decision })}
        >
          {decision.title}
        </button>
      )),
  }
  const columns = useMay('write') ? [...COLUMNS, buttons] : COLUMNS
  return (
    <>
      <h1 tabIndex={-1}>Approvals</h1>
      {data === null ? (
        <Waiting error={error} />
      ) : (
        <Table
          label="Requests for Plans"
          rows={data.items}
          columns={columns}
          keyOf={({ consumer }) => consumer}
          empty="No request is waiting. Developers appear here when they choose a Plan that needs approval in a developer portal."
        />
      )}
      {data === null || data.count === data.items.length ? null : (
        <p class="muted">
          {formatCount(data.count - data.items.length)} newer requests are not shown.
        </p>
      )}
      {deciding === null ? null : (
        <DecisionDialog {...deciding} onClose={() => setDeciding(null)} />
      )}
    </>
  )
}

function DecisionDialog({
  request,
  decision,
  onClose,
}: PendingDecision & { readonly onClose: () => void }) {
  const { consumer, email, plan, note } = request
  const { verb, title, done, effect } = decision
  const decide = async (): Promise<void> => {
    await call(`POST v1/portal/requests/${consumer}/${verb}`, { json: { plan } })
    toast(`The request of ${email} is ${done}.`)
  }
  return (
    <Confirm
      title={`${title} this request?`}
      action={title}
      isDanger={verb === 'reject'}
      onConfirm={decide}
      onClose={onClose}
    >
      <p>
        <strong>{email}</strong> requests the Plan <strong>{plan}</strong>. {effect} The portal
        notifies them by mail.
      </p>
      {note === '' ? null : <p class="muted">Their note, which is not verified: “{note}”</p>}
    </Confirm>
  )
}
