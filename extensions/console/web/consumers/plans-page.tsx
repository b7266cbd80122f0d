import type { DefinitionResponse } from '#shared/api/common.ts'
import type { DefinitionPage } from '#shared/api/definitions.ts'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import { formatSome } from '../components/format.ts'
import type { Column } from '../components/table.tsx'
import { Fact } from '../definitions/definition-view.tsx'
import { KindList, KindPage, Links } from '../definitions/kind-page.tsx'
import { useApi } from '../shell/api.ts'
import { useDefinitions } from '../shell/definitions.ts'
import type { PageProps } from '../shell/extensions.tsx'
import { href } from '../shell/router.ts'
import { useCurrency } from '../shell/session.tsx'
import { AccessRules } from './access.tsx'
import { limitText } from './limit-text.ts'

type Plan = DefinitionResponse<PlanSpec | undefined>

/** `#/plans`: the Plans, with their limits and the APIs that they allow. */
export function PlansPage({ path, query }: PageProps) {
  return (
    <KindPage<PlanSpec | undefined> kind="Plan" path={path} list={<PlanList query={query} />}>
      {(plan) => <PlanOverview {...plan} />}
    </KindPage>
  )
}

function describe({ name, spec = {} }: Plan, currency: string) {
  const { description = '', access, limits = [], quotas = [] } = spec
  const apis = access && [...new Set(access.map(({ api }) => api))]
  const words = [name, description, ...(apis ?? [])].join(' ').toLowerCase()
  return {
    name,
    description,
    apis,
    words,
    limits: limits.map((each) => limitText(each, currency)).join(', '),
    quotas: quotas.map((each) => limitText(each, currency)).join(', '),
  }
}

function PlanList({ query }: Pick<PageProps, 'query'>) {
  const list = useDefinitions<PlanSpec | undefined>('Plan')
  const currency = useCurrency()
  return (
    <KindList
      kind="Plan"
      docs="guides/rate-limiting"
      columns={COLUMNS}
      rows={list.items.map((plan) => describe(plan, currency))}
      {...{ query, list }}
    />
  )
}

const COLUMNS: readonly Column<ReturnType<typeof describe>>[] = [
  { id: 'limits', title: 'Rate limits', cell: ({ limits }) => limits, isText: true },
  { id: 'quotas', title: 'Quotas', cell: ({ quotas }) => quotas, isText: true },
  {
    id: 'apis',
    title: 'APIs',
    cell: ({ apis }) => (apis === undefined ? 'All' : formatSome(apis)),
    isWide: true,
  },
  {
    id: 'description',
    title: 'Description',
    cell: ({ description }) => description,
    isWide: true,
    isText: true,
  },
]

const CONSUMERS_SHOWN = 30

function PlanOverview(plan: Plan) {
  const { name, description, limits, quotas } = describe(plan, useCurrency())
  const { access, roles = [] } = plan.spec ?? {}
  const path = `v1/consumers?plan=${encodeURIComponent(name)}&limit=${CONSUMERS_SHOWN}`
  const { data } = useApi<DefinitionPage>(path, { on: ['Consumer'] })
  return (
    <>
      {description === '' ? null : <p class="muted">{description}</p>}
      <section class="panel facts">
        <Fact title="Rate limits">{limits || 'Those of each API'}</Fact>
        <Fact title="Quotas">{quotas || 'Those of each API'}</Fact>
        <Fact title="Roles">{roles.join(', ') || 'None'}</Fact>
      </section>
      <section class="group">
        <h2>Access</h2>
        {access === undefined ? (
          <p>Consumers with this Plan may call all APIs.</p>
        ) : (
          <AccessRules rules={access} />
        )}
      </section>
      {data === null ? null : (
        <section class="panel">
          <div class="title">
            <h2>Consumers</h2>
            <a href={href(['consumers'], { plan: name })}>Show all</a>
          </div>
          <p>
            <Links plural="consumers" names={data.items.map((each) => each.name)} />
            {data.cursor === null ? '' : ' …'}
          </p>
        </section>
      )}
    </>
  )
}
