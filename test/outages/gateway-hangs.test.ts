// @module-tag outages
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { eventually, until } from '../kit/until.ts'
import { ask, serves, startFleet } from './faulty-gateways.ts'

test.concurrent('a worker of a canary hangs', async (context) => {
  const { addGateway, fleet, raftway, upstream } = await startFleet(context)
  const gateways = [await addGateway(2), await addGateway(2)]
  await Promise.all(gateways.map((gateway) => gateway.ready()))
  await fleet.connected(2)
  const spec = {
    upstream,
    routes: [{ path: '/' }],
    plugins: { faulty: {}, reply: { status: 204 } },
  }
  await writeFile(join(fleet.dir, 'a.json'), JSON.stringify({ kind: 'Api', name: 'other', spec }))
  const rollout = raftway(...'apply -f a.json --plugins plugins --rollout 50 --bake 5m'.split(' '))
  // On a busy machine, a request may also time out before the change has arrived.
  const canary = await eventually('a canary', async () => {
    const statuses = await Promise.all(gateways.map(({ traffic }) => ask(traffic)))
    return gateways[statuses.indexOf(204)]
  })
  await until(async () => (await ask(`${canary.traffic}/hang`).catch(() => null)) === null)
  expect((await rollout).text).toMatch(/halted: gateway gw\d lost a worker/)
  for (const gateway of gateways) await serves(gateway, '/hang', 200)
})

test.concurrent('all workers hang', async (context) => {
  const { addGateway, putApi } = await startFleet(context)
  await putApi('shop', { faulty: {} })
  const gateway = await addGateway(2)
  await gateway.ready()
  await Promise.allSettled(Array.from({ length: 30 }, () => ask(`${gateway.traffic}/shop/hang`)))
  expect(await ask(`${gateway.url}/readyz`)).toBe('NO_WORKER')
  await gateway.ready()
  expect(await serves(gateway, '/', 200)).toBe(0)
})

test.concurrent('a worker hangs in a system call, and cannot be replaced', async (context) => {
  const { addGateway, putApi } = await startFleet(context)
  await putApi('shop', { faulty: {} })
  const gateway = await addGateway(2)
  await gateway.ready()
  await expect(ask(`${gateway.traffic}/shop/block`)).rejects.toThrow('timeout')
  await serves(gateway, `${gateway.url}/healthz`, 'NO_WORKER')
})

test.concurrent('the machine is suspended for a minute', async (context) => {
  const gateway = await (await startFleet(context)).addGateway(2)
  await gateway.ready()
  gateway.signal('SIGSTOP')
  await sleep(60_000)
  gateway.signal('SIGCONT')
  await gateway.ready()
  const metrics = await (await fetch(`${gateway.url}/metrics`)).text()
  expect(metrics).toContain('worker_restarts_total 0')
})

test.concurrent('a single worker hangs after a reload, which only systemd or a probe can detect', async (context) => {
  const { addGateway, fleet, putApi, raftway } = await startFleet(context)
  await putApi('shop', { faulty: {} })
  const log = join(fleet.dir, 'notified')
  await writeFile(join(fleet.dir, 'systemd-notify'), `#!/bin/sh\necho "$PPID $1" >> ${log}\n`, {
    mode: 0o755,
  })
  const countFeeds = async (pid: number) =>
    (await readFile(log, 'utf8')).split(`${pid} WATCHDOG=1`).length - 1
  const PATH = `${fleet.dir}:${process.env['PATH']}`
  const gateway = await addGateway(1, { PATH, NOTIFY_SOCKET: '@test', WATCHDOG_USEC: '1500000' })
  await eventually('the old process feeds it', async () => (await countFeeds(gateway.pid)) > 1)
  await raftway('gateway', 'reload', '--data-dir', gateway.dataDir)
  const pid = Number(/--pid=(\d+)/.exec(await readFile(log, 'utf8'))?.[1])
  context.onTestFinished(() => void process.kill(pid, 'SIGKILL'))
  await until(async () => !gateway.isRunning && (await countFeeds(pid)) > 1)
  await expect(ask(`${gateway.traffic}/shop/hang`)).rejects.toThrow('timeout')
  const feeds = await countFeeds(pid)
  await expect(ask(`${gateway.url}/healthz`)).rejects.toThrow('timeout')
  expect(await countFeeds(pid)).toBe(feeds)
})
