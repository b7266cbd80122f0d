// npm run test:removable -- [NAME …]: proves that optional parts can be deleted. Each is removed from a copy of the
// checkout, with its tests and its line in the list. The rest must type-check, start and proxy a request.
import assert from 'node:assert/strict'
import { basename } from 'node:path'
import { Fleet } from '../processes/processes.ts'
import { Checkout, proxyOnce } from './checkout.ts'

const PARTS = [
  'plugins/cache',
  'plugins/model',
  'plugins/script',
  'extensions/acme',
  'extensions/analytics',
  'extensions/backups',
  'extensions/cache',
  'extensions/console',
  'extensions/discovery',
  'extensions/importers',
  'extensions/key-adoption',
  'extensions/kubernetes',
  'extensions/oidc',
  'extensions/portal',
  'extensions/redis',
  'extensions/secrets',
  'extensions/sinks',
  'extensions/stores',
  'extensions/tracing',
  'extensions/webhooks',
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
    console.log(`ok: ${part} can be removed`)
  } catch (error) {
    console.error(`FAILED: without ${part}: ${String(error)}`)
    process.exitCode = 1
  }
}
console.log(`${removable} of ${parts.length} parts can be removed`)

async function checkWithout(part: string): Promise<void> {
  assert.match(
    part,
    /^(plugins|extensions)(\/[\w-]+)+$/,
    `name one of ${PARTS.join(', ')}, or another such folder`,
  )
  using checkout = new Checkout()
  checkout.remove(part)
  checkout.checkTypes()
  const fleet = new Fleet()
  try {
    fleet.launcher = checkout.launcher
    await fleet.form(1)
    await (await fleet.gateway()).ready()
    assert.equal(await proxyOnce(fleet), 200)
  } finally {
    await fleet.close()
  }
}
