import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { raftway, type Ran } from '#test/cli/terminal.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

/** Runs `raftway test`. Objects are written as YAML. The output has no folder in its paths. */
export async function runTest(
  definitions: readonly object[] | string,
  suite: object | string,
  ...flags: readonly string[]
): Promise<Ran> {
  const folder = temporaryFolder()
  for (const [name, content] of Object.entries({
    'shop.yaml': definitions,
    'shop.test.yaml': suite,
  }))
    writeFileSync(join(folder, name), typeof content === 'string' ? content : stringify(content))
  const { exit, out, said } = await raftway(['test', '-f', folder, ...flags])
  return { exit, out: out.replaceAll(`${folder}/`, ''), said: said.replaceAll(`${folder}/`, '') }
}

/** Returns the output of a run that has not passed, or an empty text. */
export async function findFailures(...args: Parameters<typeof runTest>): Promise<string> {
  const { exit, out, said } = await runTest(...args)
  return exit === 0 ? '' : `exit ${exit}\n${out}${said}`
}

/** Returns the API `shop`, which serves all paths. */
export function shop(spec: object = {}): object {
  return {
    kind: 'Api',
    name: 'shop',
    spec: { routes: [{ path: '/' }], upstream: 'http://shop.internal', ...spec },
  }
}

/** Returns a case that only expects a status. */
export function expectStatus(status: number, send: object = {}, more: object = {}): object {
  return { send: { url: 'http://shop.example/', ...send }, response: { status }, ...more }
}
