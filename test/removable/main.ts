// npx node test/removable/main.ts [NAME …]: proves that optional parts can be deleted. Each is removed from a copy of the
// checkout, with its tests and its line in the list. The rest must type-check, start and proxy a request.
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { copyFileSync, globSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { temporaryFolder } from '../kit/folders.ts'
import { Fleet } from '../processes/processes.ts'
import { Checkout, proxyOnce } from './checkout.ts'
import { CORE_TESTS } from './core-tests.ts'

/** `core` deletes all plugins and extensions at once. */
const PARTS = [
  'core',
  'plugins/model',
  'plugins/script',
  ...globSync('extensions/*/manifest.ts', { cwd: join(import.meta.dirname, '../..') })
    .map(dirname)
    .toSorted(),
]

const wanted = process.argv
  .slice(2)
  .map((name) => PARTS.find((part) => basename(part) === name) ?? name)
const parts = wanted.length === 0 ? PARTS : wanted
let removable = 0
for (const part of parts) {
  try {
    await checkWithout(part)
    removable++
    console.log(part === 'core' ? 'ok: the core stands alone' : `ok: ${part} can be removed`)
  } catch (error) {
    console.error(`FAILED: without ${part}: ${String(error)}`)
    process.exitCode = 1
  }
}
console.log(`${removable} of ${parts.length} parts can be removed`)

async function checkWithout(part: string): Promise<void> {
  assert.match(
    part,
    /^core$|^(plugins|extensions)(\/[\w-]+)+$/,
    `name one of ${PARTS.join(', ')}, or another such folder`,
  )
  using checkout = new Checkout()
  if (part === 'core') checkout.removeAll()
  else checkout.remove(part)
  checkout.checkTypes()
  const fleet = new Fleet()
  try {
    fleet.launcher = checkout.launcher
    await fleet.form(part === 'core' ? 3 : 1)
    await (await fleet.gateway()).ready()
    assert.equal(await proxyOnce(fleet), 200)
  } finally {
    await fleet.close()
  }
  if (part !== 'core') return
  checkLoneAuthenticator(checkout)
  for (const group of ['quick', 'slow']) {
    execFileSync(process.execPath, ['test/runner/main.ts', ...CORE_TESTS, '--group', group], {
      cwd: checkout.dir,
      stdio: 'inherit',
    })
  }
}

/** Without the plugin that runs authenticators, their routes would be open. So such a process must not start. */
function checkLoneAuthenticator({ dir, launcher }: Checkout): void {
  const plugins = temporaryFolder()
  copyFileSync(join(dir, 'test/kit/plugins/test-key.ts'), join(plugins, 'test-key.ts'))
  const args = [launcher, 'schema', 'api', '--plugins', plugins]
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  assert.notEqual(status, 0)
  assert.match(stderr, /"test-key" needs a plugin with the role "authentication"/)
}
