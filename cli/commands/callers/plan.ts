import { COUNTED_FIELDS, findAmountIssue } from '#shared/schemas/counted.ts'
import { LIMIT_MAX } from '#shared/base/bounds.ts'
import type { AccessRule } from '#shared/schemas/access-rule.ts'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import { QUOTA_PERIODS, type QuotaSpec } from '#shared/schemas/quota.ts'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import { withClient } from '../../client/client-options.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { createDefinition } from '../../consumers/edit.ts'
import { UsageError } from '../../command/failures.ts'
import { formatDuration } from '#shared/text/duration.ts'
import { WRITE_OPTIONS, reportWrite } from '../../propagation.ts'
import { readDuration } from '../../start/option-values.ts'
import { TEAM_OPTION } from '../../consumers/options.ts'

const NAME = { name: { describe: 'the plan', required: true } } as const

/** `raftway consumer plan create`. */
export const CREATE_PLAN = defineCommand({
  usage: 'consumer plan create <name>',
  summary: 'Create a plan: what its consumers may do, and how often',
  examples: [
    ['raftway consumer plan create gold --limit minute=600/1m', 'How often'],
    ['raftway consumer plan create silver --quota calls=100000/month', 'How much'],
    [
      'raftway consumer plan create models --quota budget=200cost/month',
      'How much money, for model APIs',
    ],
    ['raftway consumer plan create readers --api petstore=GET,HEAD', 'Restrict APIs and methods'],
  ],
  positionals: NAME,
  options: {
    limit: {
      type: 'list',
      describe:
        'NAME=REQUESTS/TIME, such as minute=600/1m, or with a unit: 5000tokens/1m, 0.5cost/1h; may be repeated',
    },
    quota: {
      type: 'list',
      describe:
        'NAME=REQUESTS/PERIOD: hour, day, week, month, year, forever, or a time; with a unit like --limit; may be repeated',
    },
    api: {
      type: 'list',
      isFlagOnly: true,
      describe: 'an API that may be called, or API=METHOD,METHOD; default all; may be repeated',
    },
    role: { type: 'list', describe: 'a role that consumers get with the plan; may be repeated' },
    ...TEAM_OPTION,
    priority: {
      type: 'number',
      describe: 'if several plans have the same limit, the highest priority wins',
    },
    description: { type: 'string', describe: 'a description of the plan' },
    ...WRITE_OPTIONS,
  },
  run: async (args, terminal) => {
    const { name, priority, description } = args
    const spec: PlanSpec = {
      ...(args.limit === undefined ? {} : { limits: args.limit.map(readLimit) }),
      ...(args.quota === undefined ? {} : { quotas: args.quota.map(readQuota) }),
      ...(args.api === undefined ? {} : { access: args.api.map(readRule) }),
      ...(args.role === undefined ? {} : { roles: [...args.role] }),
      ...(priority === undefined ? {} : { priority }),
      ...(description === undefined ? {} : { description }),
    }
    const plan = await withClient(args, terminal, (client) =>
      createDefinition({ client, terminal }, { kind: 'Plan', name, team: args.team, spec }, args),
    )
    return reportWrite(args, terminal, plan, `Plan/${name} created`)
  },
})

function readLimit(text: string): RateLimitSpec {
  const { time, ...limit } = readCount(
    text,
    '--limit must be NAME=REQUESTS/TIME, such as minute=600/1m',
  )
  return { ...limit, window: formatDuration(readDuration('--limit', time)) }
}

function readQuota(text: string): QuotaSpec {
  const { time, ...quota } = readCount(
    text,
    '--quota must be NAME=REQUESTS/PERIOD, such as calls=100000/month',
  )
  const period = QUOTA_PERIODS.find((each) => each === time)
  return period === undefined
    ? { ...quota, every: formatDuration(readDuration('--quota', time)) }
    : { ...quota, period }
}

/** Parses `minute=600/1m` or `hour=0.5cost/1h`. */
function readCount(
  text: string,
  wanted: string,
): Pick<QuotaSpec, 'name' | 'limit' | 'count'> & { readonly time: string } {
  const [, name = '', amount = '', unit, time = ''] =
    /^([^=]+)=(\d{1,10}(?:\.\d+)?) ?([a-z-]+)?\/(\w+)$/.exec(text) ?? []
  const limit = Number(amount)
  const { success, data: count } = COUNTED_FIELDS.count.safeParse(unit)
  if (name === '' || !success || limit > LIMIT_MAX) throw new UsageError(`${wanted}, not "${text}"`)
  const issue = findAmountIssue(limit, count)
  if (issue !== null) throw new UsageError(`${wanted}, not "${text}": the amount ${issue}`)
  return { name, limit, ...(count && { count }), time }
}

function readRule(text: string): AccessRule {
  const [api = '', methods] = text.split('=')
  return methods === undefined ? { api } : { api, methods: methods.toUpperCase().split(',') }
}
