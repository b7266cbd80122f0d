import { PROBLEMS, type ProblemList } from '#shared/api/problems.ts'
import { colours } from '../command/colour.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { ApiProblem } from '../command/failures.ts'
import { counted, OUTPUT_OPTION, printResult } from '../command/output.ts'
import { CONTROL_OPTION, withClient } from '../client/client-options.ts'
import type { ControlClient } from '../client/control-client.ts'
import { checkFromClient } from '../cluster/client-checks.ts'
import { fetchClusterWithLeader, inspectCluster } from '../cluster/inspect.ts'
import { renderProblems } from '../render/problems.ts'

/** `raftway doctor`: checks a running installation. */
export const DOCTOR_COMMANDS = [
  defineCommand({
    usage: 'doctor',
    summary: 'Check an installation, and print each problem with its remedy; exit 1 on errors',
    examples: [
      [
        'raftway doctor',
        'Services, targets, failing APIs, gateways, nodes, certificates and backups',
      ],
      [
        'raftway doctor --control https://10.0.0.1:7400,https://10.0.0.2:7400,https://10.0.0.3:7400',
        'Also check that these nodes are one cluster',
      ],
    ],
    positionals: {},
    options: { ...CONTROL_OPTION, ...OUTPUT_OPTION },
    run: async (args, terminal) => {
      const found = await withClient(args, terminal, findProblems).catch(reportNoAccess)
      const { items: problems, omitted } = found
      const errors = problems.filter(({ severity }) => severity === 'error').length
      const text =
        problems.length === 0
          ? `${colours(terminal).green('no problems found')}\n`
          : `${renderProblems(found, colours(terminal))}\n${counted(errors, 'error')}, ${counted(problems.length - errors, 'warning')}\n`
      printResult(args, terminal, { problems, ...(omitted > 0 && { omitted }) }, text)
      return errors > 0 ? EXIT.error : EXIT.ok
    },
  }),
]

async function findProblems(client: ControlClient): Promise<ProblemList> {
  const inspected = await inspectCluster(client, await fetchClusterWithLeader(client), null)
  const own = await checkFromClient(client, inspected)
  const { items, omitted } = await client.call(PROBLEMS.listProblems, {})
  // A node cannot tell whether another is down or only cut off from it.
  const up = inspected.members.flatMap(({ name, condition }) =>
    condition === 'up' ? `Node/${name}` : [],
  )
  const listed = items.filter(
    ({ code, severity, subject }) =>
      severity !== 'info' && !(code === 'NODE_DOWN' && up.includes(subject)),
  )
  return {
    items: [...own, ...listed].toSorted((a, b) => a.severity.localeCompare(b.severity)),
    omitted,
  }
}

function reportNoAccess(failure: unknown): ProblemList {
  if (!(failure instanceof ApiProblem)) throw failure
  const remedy = [401, 403].includes(failure.status)
    ? 'Use the token of an admin: set RAFTWAY_TOKEN, or run `raftway login`.'
    : 'Check that the nodes are running, and read their logs.'
  const problem = { code: 'NO_ACCESS', severity: 'error', subject: 'Cluster' } as const
  return { items: [{ ...problem, message: failure.message, remedy }], omitted: 0 }
}
