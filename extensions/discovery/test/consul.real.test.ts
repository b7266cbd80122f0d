// Goal: discovery finds all instances of a service in Consul, as the guide configures it. Method: an agent with 40 instances.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { dnsSource } from '../dns/source.ts'
import { httpSource } from '../lists/sources.ts'
import { freePort } from '#test/free-port.ts'
import { eventually } from '#test/kit/until.ts'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import { OPEN_GUARD } from '#test/gateway/support/open-guard.ts'

test('all instances are found by SRV and over HTTP', needs('consul'), async () => {
  const [http, dns] = [await freePort(), await freePort()]
  const ports = `http=${http} dns=${dns} server=${await freePort()} serf_lan=${await freePort()} serf_wan=-1 grpc=-1`
  const config = `ports { ${ports} } disable_update_check=true`
  const agent = spawn(pathOf('consul'), ['agent', '-dev', '-hcl', config], { stdio: 'ignore' })
  onTestFinished(async () => {
    agent.kill('SIGKILL')
    await once(agent, 'exit')
  })
  const base = `http://127.0.0.1:${http}/v1`
  for (let i = 0; i < 40; i++) {
    const body = JSON.stringify({ ID: `cart${i}`, Name: 'cart', Port: 9_000 + i })
    const register = () => fetch(`${base}/agent/service/register`, { method: 'PUT', body })
    await eventually('a registration', async () => (await register()).ok)
  }
  const url = `${base}/health/service/cart?passing`
  await eventually(
    'the catalog',
    async () => (await (await fetch(url)).text()).split('"ID": "cart').length > 40,
  )
  for (const source of [
    dnsSource({ name: 'cart.service.consul.', type: 'srv', server: `127.0.0.1:${dns}` }, 80),
    httpSource({ url, hostField: 'Service.Address', portField: 'Service.Port' }, 80, OPEN_GUARD),
  ]) {
    const finding = await source.query(AbortSignal.timeout(60_000))
    expect.soft(finding.type === 'found' ? finding.endpoints.length : finding).toBe(40)
  }
})
