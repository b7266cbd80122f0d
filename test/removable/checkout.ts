// A temporary copy of the checkout, in which parts can be deleted or added.
import { execFileSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  globSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { call, type Fleet } from '../processes/processes.ts'
import { temporaryFolder } from '../kit/folders.ts'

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
    symlinkSync(join(ROOT, 'node_modules'), join(this.dir, 'node_modules'))
  }

  /** Deletes a part such as `plugins/cache` or `extensions/analytics`, its tests, and its lines in the list. */
  remove(part: string): void {
    const [folder = '', ...below] = part.split('/')
    rmSync(join(this.dir, part), { recursive: true })
    for (const tests of [part, `${part}.test.ts`])
      rmSync(join(this.dir, 'test', tests), { recursive: true, force: true })
    // The tests of two extensions together need both.
    for (const file of globSync(join(this.dir, 'test/extensions/**/*.test.ts'))) {
      const helpers = relative(dirname(file), join(this.dir, 'test', part))
      if (readFileSync(file, 'utf8').includes(`from '${helpers}/`)) rmSync(file)
    }
    if (folder === 'plugins') this.#removeExtensionsOf(basename(part))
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

  #removeExtensionsOf(plugin: string): void {
    const needsIt = new RegExp(String.raw`needsPlugins: \[[^\]]*'${plugin}'`)
    for (const file of globSync('extensions/*/manifest.ts', { cwd: this.dir })) {
      if (needsIt.test(readFileSync(join(this.dir, file), 'utf8'))) this.remove(dirname(file))
    }
  }

  /** Type-checks the product, the console and the tests. Prints the errors, and throws if there are any. */
  checkTypes(): void {
    for (const project of ['.', 'test/console'])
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
