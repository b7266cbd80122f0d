// A temporary copy of the checkout, in which parts can be deleted or added.
import { execFileSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { isTestFile } from '#deploy/bundle/sources.ts'
import { call, type Fleet } from '../processes/processes.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { CORE_TESTS } from './core-tests.ts'

const ROOT = join(import.meta.dirname, '../..')

/** A copy of the files that git does not ignore. Disposing it deletes it. */
export class Checkout {
  readonly dir = temporaryFolder()
  /** The command of this copy. */
  readonly launcher = join(this.dir, 'bin/raftway.js')

  constructor() {
    const listed = execFileSync('git', ['ls-files', '-coz', '--exclude-standard'], { cwd: ROOT })
    for (const file of listed.toString().split('\0').slice(0, -1)) {
      if (existsSync(join(ROOT, file))) cpSync(join(ROOT, file), join(this.dir, file))
    }
    for (const folder of globSync('sdk/*/generated', { cwd: ROOT }))
      cpSync(join(ROOT, folder), join(this.dir, folder), { recursive: true })
    symlinkSync(join(ROOT, 'node_modules'), join(this.dir, 'node_modules'))
  }

  /** Deletes a part such as `plugins/model` or `extensions/analytics`, its line in the list, and the extensions and tests that need it. */
  remove(part: string): void {
    const [folder = '', ...below] = part.split('/')
    if (!existsSync(join(this.dir, part))) return
    this.#delete(part)
    if (part === 'extensions/console') this.#deletePages()
    const needsIt = new RegExp(
      String.raw`${folder === 'plugins' ? 'needsPlugins' : 'needs'}: \[[^\]]*'${basename(part)}'`,
    )
    const manifests = globSync('extensions/*/manifest.ts', { cwd: this.dir })
    for (const file of manifests.filter((each) => needsIt.test(this.#read(each))))
      this.remove(dirname(file))
    this.#deleteCombinedTests()
    const list = join(this.dir, folder, 'list.ts')
    // The line that imports it, and its entry in the array with the comments above.
    const text = readFileSync(list, 'utf8')
    const line = new RegExp(
      `^(?:import (\\w+)|export .*) from '\\./${below.join('/')}/\\w+\\.ts'\n`,
      'm',
    )
    const entry = new RegExp(`(?:^ {2}//.*\n)*^ {2}${line.exec(text)?.[1]},\n`, 'm')
    writeFileSync(list, text.replace(line, '').replace(entry, ''))
  }

  /** Deletes all plugins and extensions, and the tests that need one. */
  removeAll(): void {
    this.#delete('plugins', 'extensions')
    this.#deletePages()
    for (const [folder, text] of [
      ['plugins', 'export const PLUGINS = []'],
      ['extensions', 'export {}'],
    ] as const) {
      mkdirSync(join(this.dir, folder))
      writeFileSync(join(this.dir, folder, 'list.ts'), `${text}\n`)
    }
    this.#deleteCombinedTests()
  }

  /** Deletes what only the console loads: its entry point, and the pages that other extensions add. */
  #deletePages(): void {
    this.#delete('bin/console.ts', ...globSync('extensions/*/{,test/}console', { cwd: this.dir }))
  }

  /** Deletes the tests that combine several parts and lack one. A test of the core that imports a part stays, and fails the type check. */
  #deleteCombinedTests(): void {
    this.#delete('test/invariants')
    const isOfCore = (file: string): boolean => CORE_TESTS.some((folder) => file.startsWith(folder))
    const lacksImport = (file: string): boolean =>
      [...this.#read(file).matchAll(/^(?:import|export|\}).* from '([.#].+)'$/gm)].some(
        ([, from = '']) =>
          !existsSync(
            join(this.dir, from.startsWith('#') ? from.slice(1) : join(dirname(file), from)),
          ),
      )
    for (;;) {
      const broken = globSync('{test,plugins,extensions}/**/*.{ts,tsx}', { cwd: this.dir }).filter(
        (file) => isTestFile(file) && !isOfCore(file) && lacksImport(file),
      )
      if (broken.length === 0) return
      this.#delete(...broken)
    }
  }

  #read(file: string): string {
    return readFileSync(join(this.dir, file), 'utf8')
  }

  #delete(...paths: readonly string[]): void {
    for (const path of paths) rmSync(join(this.dir, path), { recursive: true, force: true })
  }

  /** Type-checks the product, the console and the tests. Prints the errors, and throws if there are any. */
  checkTypes(): void {
    const projects = ['.', 'extensions/console/test/web']
    for (const project of projects.filter((folder) => existsSync(join(this.dir, folder))))
      execFileSync(join(ROOT, 'node_modules/.bin/tsc'), ['--checkers', '2', '-p', project], {
        cwd: this.dir,
        stdio: 'inherit',
      })
  }

  [Symbol.dispose](): void {
    rmSync(this.dir, { recursive: true, force: true })
  }
}

/** Adds an API, and sends a request through the gateway. Returns the status. */
export async function proxyOnce(fleet: Fleet): Promise<number> {
  const spec = {
    routes: [{ path: '/' }],
    upstream: { targets: [{ url: await fleet.target('a') }] },
  }
  await call(`${fleet.nodes[0]?.url}/v1/apis/a?wait=applied&timeoutMs=30000`, 'PUT', { spec })
  const response = await fetch(`${fleet.gateways[0]?.traffic}/`)
  await response.arrayBuffer()
  return response.status
}
