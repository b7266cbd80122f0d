import { colours, type Colours } from '#shared/command/colour.ts'
import { defineCommand } from '#shared/command/command.ts'
import { EXIT } from '#shared/command/exit-codes.ts'
import { ApiProblem } from '#shared/command/failures.ts'
import { counted, OUTPUT_OPTION, printable, printResult } from '#shared/command/output.ts'
import { CONTROL_OPTION, withClient } from '../client-options.ts'
import { error, findProblems, type Problem } from '../doctor/checks.ts'
import { examine } from '../doctor/examine.ts'

/** Problems with one code that are printed. JSON has all. */
const SHOWN_PER_CODE_MAX = 10

/** `raftway doctor`: checks a running installation. */
export const DOCTOR_COMMANDS = [
  defineCommand({
    usage: 'doctor',
    summary: 'Check an installation, and print each problem with its remedy; exit 1 on errors',
    examples: [
      [
        'raftway doctor',
        'Quorum, versions, clocks, disks, backups, certificates, gateways and definitions',
      ],
      [
        'raftway doctor --control https://10.0.0.1:7400,https://10.0.0.2:7400,https://10.0.0.3:7400',
        'Also check that these nodes are one cluster',
      ],
    ],
    positionals: {},
    options: { ...CONTROL_OPTION, ...OUTPUT_OPTION },
    run: async (args, terminal) => {
      const problems = await withClient(args, terminal, examine).then(findProblems, reportNoAccess)
      printResult(args, terminal, { problems }, render(problems, colours(terminal)))
      return problems.some(({ severity }) => severity === 'error') ? EXIT.error : EXIT.ok
    },
  }),
]

function reportNoAccess(failure: unknown): Problem[] {
  if (!(failure instanceof ApiProblem)) throw failure
  const remedy = [401, 403].includes(failure.status)
    ? 'Use the token of an admin: set RAFTWAY_TOKEN, or run `raftway login`.'
    : 'Check that the nodes are running, and read their logs.'
  return [error('NO_ACCESS', failure.message, remedy)]
}

function render(problems: readonly Problem[], { red, yellow, green, dim }: Colours): string {
  if (problems.length === 0) return `${green('no problems found')}\n`
  const groups = Map.groupBy(problems, ({ severity, code }) => `${severity} ${code}`)
  const blocks = [...groups].flatMap(([title, same]) => [
    ...same.slice(0, SHOWN_PER_CODE_MAX).map(({ severity, message, remedy }) => {
      const paint = severity === 'error' ? red : yellow
      return `${paint(title)}: ${printable(message)}\n  ${dim('remedy:')} ${printable(remedy)}\n`
    }),
    ...(same.length > SHOWN_PER_CODE_MAX
      ? [`${title}: ${same.length - SHOWN_PER_CODE_MAX} more, which -o json lists\n`]
      : []),
  ])
  const errors = problems.filter(({ severity }) => severity === 'error').length
  return `${blocks.join('\n')}\n${counted(errors, 'error')}, ${counted(problems.length - errors, 'warning')}\n`
}
