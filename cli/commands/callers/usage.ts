import { CONSUMERS, type ConsumerUsage } from '#shared/api/consumers.ts'
import { definitionContracts } from '#shared/api/definitions.ts'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import { CONTROL_OPTION, withClient } from '../../client/client-options.ts'
import type { ControlClient } from '../../client/control-client.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { consumerSpec, readConsumer } from '../../consumers/edit.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { ApiProblem } from '../../command/failures.ts'
import { printJson, OUTPUT_OPTION } from '../../command/output.ts'
import { amountCell, fetchCurrency, onlyText, sourceText, unitText } from '../../consumers/words.ts'
import { renderTable } from '../../render/table.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { AccessRule } from '#shared/schemas/access-rule.ts'
import { mergeEntitlements, type Source } from '#shared/callers/entitlements.ts'

/** `raftway consumer usage`. */
export const USAGE_COMMANDS = [
  defineCommand({
    usage: 'consumer usage <consumer>',
    summary: 'Show the permissions and limits of a consumer, and the plans they come from',
    examples: [
      [
        'raftway consumer usage alice',
        'Effective plans, limits, roles and access, and what remains of the quotas',
      ],
    ],
    positionals: { consumer: { describe: 'the consumer', required: true } },
    options: { ...CONTROL_OPTION, ...OUTPUT_OPTION },
    run: async (args, terminal) => {
      const { found, entitled, used, currency } = await withClient(
        args,
        terminal,
        async (client) => {
          const consumer = await readConsumer(client, args.consumer)
          const spec = consumerSpec(consumer)
          const plans = await readPlans(client, spec.plans ?? [])
          const used = await client.call(CONSUMERS.getUsage, { params: { name: args.consumer } })
          return {
            found: spec,
            entitled: summarizeEntitlements(spec, plans),
            used,
            currency: await fetchCurrency(client),
          }
        },
      )
      const enabled = found.enabled ?? true
      const expiresAt = found.expiresAt ?? null
      const { limits, quotas } = used
      if (args.output === 'json') {
        const sourced = limits.map((limit) => ({ ...limit, from: sourceText(limit.from) }))
        const summary = { ...entitled, limits: sourced, quotas }
        printJson(terminal, { consumer: args.consumer, enabled, expiresAt, ...summary })
      } else {
        const state = enabled ? '' : ' (disabled)'
        terminal.out(`${args.consumer}${state}, expires ${expiresAt ?? 'never'}\n`)
        terminal.out(plansText(entitled))
        terminal.out(`\n${limitsText(limits, currency)}`)
        terminal.out(accessText(entitled))
        terminal.out(`\n${quotasText(quotas, currency)}`)
      }
      return EXIT.ok
    },
  }),
]

function limitsText(limits: ConsumerUsage['limits'], currency: string): string {
  if (limits.length === 0)
    return 'no limit of its own, of a plan, or of a route that counts by consumer\n'
  return renderTable(
    ['LIMIT', 'ALLOWED', 'WITHIN', 'BUCKET', 'ONLY', 'FROM'],
    limits.map(({ name, limit, count, window = '', bucket = '', only, from }) => [
      name,
      limit === undefined ? 'unlimited' : amountCell(limit, unitText(count, currency)),
      window,
      bucket,
      onlyText(only),
      sourceText(from),
    ]),
  )
}

function quotasText(quotas: ConsumerUsage['quotas'], currency: string): string {
  if (quotas.length === 0) return 'no quota of its own or of a plan; routes may have some\n'
  return renderTable(
    ['QUOTA', 'ALLOWED', 'USED', 'LEFT', 'ENDS', 'ONLY', 'FROM'],
    quotas.flatMap((quota) =>
      quota.usage.map(({ key, group, used, left, endsAt }) => [
        quota.name +
          (key === undefined ? '' : ` (key ${key})`) +
          (group === undefined ? '' : ` (${group})`),
        amountCell(quota.limit, unitText(quota.count, currency)),
        amountCell(used),
        amountCell(left),
        endsAt ?? (quota.period === 'forever' ? 'never' : 'not started'),
        onlyText(quota.only),
        sourceText(quota.from),
      ]),
    ),
  )
}

/** Fetches Plans by name. Omits those that do not exist. */
async function readPlans(
  client: ControlClient,
  names: readonly string[],
): Promise<ReadonlyMap<string, PlanSpec>> {
  const plans = new Map<string, PlanSpec>()
  for (const name of names) {
    try {
      const { spec } = await client.call(definitionContracts('Plan').get, { params: { name } })
      // From a node, which has checked it with the same schema.
      plans.set(name, spec as PlanSpec)
    } catch (error) {
      if (!(error instanceof ApiProblem) || error.code !== 'DEFINITION_NOT_FOUND') throw error
    }
  }
  return plans
}

function plansText({ plans }: EntitlementSummary): string {
  if (plans.length === 0) return '\nno plan\n'
  const rows = plans.map(({ name, priority, isMissing }) => [
    name,
    priority,
    isMissing ? 'missing' : 'found',
  ])
  return `\n${renderTable(['PLAN', 'PRIORITY', 'STATE'], rows)}`
}

function accessText({ roles, access }: EntitlementSummary): string {
  const rolesTable = renderTable(
    ['ROLE', 'FROM'],
    roles.map(({ role, from }) => [role, from]),
  )
  const accessTable =
    access === null
      ? 'may call every API\n'
      : renderTable(
          ['API', 'ROUTES', 'METHODS', 'FROM'],
          access.map((rule) => [
            rule.api,
            rule.routes?.join(', ') ?? 'all',
            rule.methods?.join(', ') ?? 'all',
            rule.from,
          ]),
        )
  return `${roles.length === 0 ? '' : `\n${rolesTable}`}\n${accessTable}`
}

/** Adds the source: `consumer`, or `plan gold`. */
type WithSource<T> = T & { readonly from: string }

/** Everything a Consumer may do, merged with its Plans, as `raftway consumer usage` prints it. */
export type EntitlementSummary = {
  /** In order of precedence. A plan with `isMissing` does not exist and grants nothing. */
  readonly plans: readonly {
    readonly name: string
    readonly priority: number
    readonly isMissing: boolean
  }[]
  readonly roles: readonly WithSource<{ readonly role: string }>[]
  /** Null: every API is allowed. */
  readonly access: readonly WithSource<AccessRule>[] | null
}

/** Merges entitlements as gateways do, and names their sources. */
function summarizeEntitlements(
  spec: ConsumerSpec,
  known: ReadonlyMap<string, PlanSpec>,
): EntitlementSummary {
  const { plans, roles, access } = mergeEntitlements(spec, known)
  return {
    plans: plans.map(({ name, plan }) => ({
      name,
      priority: plan?.priority ?? 0,
      isMissing: plan === null,
    })),
    roles: roles.map(({ role, from }) => ({ role, from: formatSource(from) })),
    access: access?.map(({ rule, from }) => ({ ...rule, from: formatSource(from) })) ?? null,
  }
}

function formatSource(from: Source): string {
  return from.type === 'plan' ? `plan ${from.name}` : from.type
}
