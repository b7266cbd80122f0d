import { callOnce, CONTROL_OPTION, withClient } from '#cli/client/client-options.ts'
import type { ControlClient } from '#cli/client/control-client.ts'
import { renderTable } from '#cli/render/table.ts'
import { reportWrite, WRITE_OPTIONS, writeAndWait } from '#cli/propagation.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { CommandFailure, UsageError } from '#cli/command/failures.ts'
import { OUTPUT_OPTION, printJson } from '#cli/command/output.ts'
import { PORTAL } from './contracts.ts'
import { inert } from './inert.ts'

const REQUESTS = defineCommand({
  usage: 'consumer approvals',
  summary: 'List the developers who wait for the approval of a plan, oldest first',
  examples: [['raftway consumer approvals', 'Who waits for which plan, and why']],
  positionals: {},
  options: { ...CONTROL_OPTION, ...OUTPUT_OPTION },
  run: async (args, terminal) => {
    const queue = await callOnce(args, terminal, PORTAL.listPortalRequests, {})
    const { items, count } = queue
    const rows = items.map(({ consumer, portal, email, plan, requestedAt, note }) =>
      [consumer, portal, email, plan, requestedAt, note].map(inert),
    )
    if (args.output === 'json') printJson(terminal, queue)
    else if (count === 0) terminal.log('no request is waiting')
    else
      terminal.out(renderTable(['CONSUMER', 'PORTAL', 'EMAIL', 'PLAN', 'REQUESTED', 'NOTE'], rows))
    if (count > items.length) terminal.log(`${count - items.length} newer requests are not shown`)
    return EXIT.ok
  },
})

const DECISIONS = [
  ['approve', 'approved', PORTAL.approvePortalRequest, 'Give a developer the requested plan'],
  ['reject', 'rejected', PORTAL.rejectPortalRequest, 'Decline the request of a developer'],
] as const

/** The approval queue, in `raftway consumer`. */
export const COMMANDS = [
  REQUESTS,
  ...DECISIONS.map(([verb, done, contract, summary]) =>
    defineCommand({
      usage: `consumer ${verb} <developer>`,
      summary: `${summary}, and notify them by mail`,
      examples: [
        [
          `raftway consumer ${verb} ann@example.com --plan business`,
          'Only if the request is still for this plan',
        ],
      ],
      positionals: {
        developer: {
          describe: 'their email address, or the name of their consumer',
          required: true,
        },
      },
      options: {
        plan: { type: 'string', describe: 'fail unless the request is for this plan' },
        ...WRITE_OPTIONS,
      },
      run: (args, terminal) =>
        withClient(args, terminal, async (client) => {
          const name = await findConsumer(client, args.developer)
          const input = { params: { name }, body: { plan: args.plan } }
          const written = await writeAndWait({ client, terminal }, contract, input, args)
          return reportWrite(args, terminal, written, `request of Consumer/${name} ${done}`)
        }),
    }),
  ),
]

async function findConsumer(client: ControlClient, developer: string): Promise<string> {
  if (!developer.includes('@')) return developer
  const { items } = await client.call(PORTAL.listPortalRequests)
  const [first, ...others] = items.filter(
    ({ email }) => email.toLowerCase() === developer.toLowerCase(),
  )
  if (first === undefined) {
    const text = `no request of ${inert(developer)} is listed; see: raftway consumer approvals`
    throw new CommandFailure(EXIT.notFound, text)
  }
  if (others.length === 0) return first.consumer
  const names = [first, ...others].map(({ consumer, portal }) => `${consumer} (${portal})`)
  throw new UsageError(`this address has several requests: specify one of ${names.join(', ')}`)
}
