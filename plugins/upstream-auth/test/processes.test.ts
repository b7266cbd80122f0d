// Goal: all workers of a gateway share one token, and its own AWS credentials sign only for listed hosts. Method: a gateway process with
// four workers.
// @module-tag processes
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { api, targets } from 'raftway/testing'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { sendRaw } from '#test/gateway/support/raw-client.ts'
import {
  authorizations,
  clientAt,
  sdkAuthorization,
  secret,
  startIssuer,
  startServer,
} from './support.ts'
import { Fleet } from '#test/processes/processes.ts'

async function start(
  definitions: readonly DefinitionInput[],
  options: readonly string[] = [],
  env = {},
) {
  const fleet = new Fleet()
  onTestFinished(() => fleet.close())
  const file = join(fleet.dir, 'definitions.json')
  await writeFile(file, JSON.stringify(definitions))
  const gateway = await fleet.gateway(
    ['--definitions', file, '--workers', '4', ...options],
    [],
    env,
  )
  await gateway.ready()
  const statusOf = async (path: string): Promise<string> =>
    (
      await sendRaw(
        Number(new URL(gateway.traffic).port),
        `GET ${path} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`,
      )
    ).slice(9, 12)
  return async (path: string, count: number) =>
    new Set(await Promise.all(Array.from({ length: count }, () => statusOf(path))))
}

test('1,000 concurrent requests on four workers fetch one token, and one more when it is revoked', async () => {
  const [issuer, target] = [await startIssuer(), await startServer()]
  const plugins = { 'upstream-auth': { oauth: { ...clientAt(issuer), timeout: '1m' } } }
  // The connections overflow the target's backlog, and the kernel retries them only after seconds.
  const upstream = { ...targets(target.url), timeouts: { connect: '1m' } }
  const send = await start([secret('client', 's'), api('shop', '/', upstream, { plugins })])
  expect(await send('/', 1_000)).toEqual(new Set(['200']))
  expect(issuer.seen).toHaveLength(1)

  target.respond = ({ headers }, response) =>
    response.writeHead(headers.authorization === 'Bearer token-1' ? 401 : 200).end()
  expect(await send('/', 1_000)).toEqual(new Set(['200']))
  expect(issuer.seen).toHaveLength(2)
  expect(new Set(authorizations(target))).toEqual(new Set(['Bearer token-1', 'Bearer token-2']))
})

test("the gateway's own AWS credentials are fetched once, and sign only for the hosts in --aws-hosts", async () => {
  const credentials = {
    accessKeyId: 'ASIAEXAMPLE',
    secretAccessKey: 'key',
    sessionToken: 'session',
  }
  const role = await startServer((_request, response) =>
    response.end(
      JSON.stringify({
        AccessKeyId: 'ASIAEXAMPLE',
        SecretAccessKey: 'key',
        Token: 'session',
        Expiration: new Date(Date.now() + 3_600_000),
      }),
    ),
  )
  const [listed, other] = [await startServer(), await startServer()]
  const plugins = { 'upstream-auth': { aws: { service: 'sqs', region: 'eu-central-1' } } }
  const send = await start(
    [
      api('listed', '/listed', targets(listed.url), { plugins }),
      api('other', '/other', targets(other.url), { plugins }),
      api(
        'disguised',
        '/disguised',
        { ...targets(other.url), hostHeader: 'sqs.example.com' },
        { plugins },
      ),
      api('shared', '/shared', { ...targets(listed.url), hostHeader: 'client' }, { plugins }),
    ],
    ['--aws-hosts', `sqs.example.com,${listed.url}`],
    {
      AWS_ACCESS_KEY_ID: '',
      AWS_CONFIG_FILE: '/dev/null',
      AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
      AWS_CONTAINER_CREDENTIALS_FULL_URI: role.url,
    },
  )
  for (const path of ['/other', '/disguised', '/shared'])
    expect(await send(path, 1)).toEqual(new Set(['502']))
  expect(await send('/listed', 40)).toEqual(new Set(['200']))
  expect([role.seen.length, other.seen.length, listed.seen.length]).toEqual([1, 0, 40])
  for (const request of listed.seen) {
    expect(request.headers.authorization).toBe(await sdkAuthorization(request, 'sqs', credentials))
  }
})
