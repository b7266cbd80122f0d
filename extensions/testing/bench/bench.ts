// `raftway test` with 200 cases, against `raftway validate` on the same definitions. Run `npm run build` first.
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { percentile, printFigure } from '#test/bench/figures.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const COMMAND = join(import.meta.dirname, '../../../dist/raftway/bin/raftway')
const CASES = 200
const ROUNDS = 9

/** Prints the ratios for few and for many APIs and test files. */
export async function run(): Promise<void> {
  for (const [apis, files] of [
    [1, 1],
    [50, 1],
    [50, 10],
  ] as const) {
    const folder = writeRepository(apis, files)
    const rounds = Array.from({ length: ROUNDS }, () =>
      ['validate', 'test'].map((command) => time(command, folder)),
    )
    const median = (at: number, type: 'wallMs' | 'processorMs'): number =>
      percentile(
        rounds.map((round) => round[at]?.[type] ?? 0),
        0.5,
      )
    printFigure({
      figure: `${CASES} cases in ${files} files, ${apis} APIs`,
      validateMs: median(0, 'wallMs'),
      testMs: median(1, 'wallMs'),
      wallRatio: median(1, 'wallMs') / median(0, 'wallMs'),
      processorRatio: median(1, 'processorMs') / median(0, 'processorMs'),
    })
  }
}

function time(
  command: string,
  folder: string,
): { readonly wallMs: number; readonly processorMs: number } {
  const script = `TIMEFORMAT='%R %U %S'; { time ${COMMAND} ${command} -f ${folder} > /dev/null; } 2>&1`
  const [wall = 0, user = 0, system = 0] = execFileSync('bash', ['-c', script])
    .toString()
    .split(' ')
    .map(Number)
  return { wallMs: wall * 1_000, processorMs: (user + system) * 1_000 }
}

function writeRepository(apis: number, files: number): string {
  const folder = temporaryFolder()
  mkdirSync(join(folder, 'tests'))
  const plugins = {
    'key-auth': {},
    'rate-limit': { limits: [{ name: 'usual', limit: 1_000, window: '1m' }] },
  }
  const definitions = Array.from({ length: apis }, (_, at) => ({
    kind: 'Api',
    name: `api-${at}`,
    spec: {
      routes: [{ path: `/${at}/public` }, { path: `/${at}/orders`, plugins }],
      upstream: `http://service-${at}:8080`,
    },
  }))
  writeFileSync(
    join(folder, 'apis.yaml'),
    stringify([...definitions, { kind: 'Consumer', name: 'ann', spec: {} }], {
      aliasDuplicateObjects: false,
    }),
  )
  for (let file = 0; file < files; file++) {
    const requests = Array.from({ length: CASES / files }, (_, at) => {
      const path = `/${(file + at * files) % apis}/orders`
      const url = `http://shop.example${path}`
      return at % 2 === 0
        ? {
            send: { url, as: { consumer: 'ann' } },
            target: { url: path },
            response: { status: 200 },
          }
        : { send: { url }, target: 'none', response: { status: 401 } }
    })
    writeFileSync(join(folder, `tests/${file}.test.yaml`), stringify({ requests }))
  }
  return folder
}
