import { expect, onTestFinished, test } from 'vitest'
import { Secrets } from '#gateway/callers/secrets/secrets.ts'
import { openSink } from '../gateway/open-sink.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import type { SinkSpec } from '../spec.ts'
import { encodeRecords } from '#shared/records/codec.ts'
import { accessRecord } from '#test/shared/records/access-record.ts'
import { OPEN_GUARD } from '#test/gateway/support/open-guard.ts'
import { deadUrl, startTarget } from '#test/gateway/support/target.ts'
import { parseChange } from '#gateway/base/definition-text.ts'

const authorization = { secret: 's' }

async function send(spec: SinkSpec, hosts: readonly string[]): Promise<void> {
  const secrets = new Secrets([])
  const secret = { kind: 'Secret', name: 's', spec: { value: 'Bearer hunter2-token', hosts } }
  secrets.adopt(parseChange([JSON.stringify(secret)]))
  const parts = { gateway: 'gw1', guard: OPEN_GUARD, secrets, labelsOf: () => undefined }
  const sender = await openSink(spec, parts)
  onTestFinished(() => sender.close())
  const batch = {
    id: 'a',
    records: 1,
    bytes: encodeRecords([accessRecord({})]),
    plainBytes: 0,
    atMs: 0,
    sentTo: [],
  }
  const { signal } = new AbortController()
  await sender.send([batch], { signal, noteSentTo: () => Promise.resolve(), noteRefused: () => {} })
}

test('a Secret is not sent to a server name that its hosts lack', async () => {
  const url = (await deadUrl()).replace('http', 'https')
  const http = { url, authorization, tls: { serverName: 'evil.test' } }
  await expect(send({ http }, [url])).rejects.toThrow('is not for this host')
  await expect(send({ http }, [url, 'evil.test'])).rejects.toThrow('ECONNREFUSED')
})

test('the reason for a failure does not quote the Secret', async () => {
  const server = await startTarget((request, response) => {
    response.writeHead(401).end(`${request.headers.authorization} has expired`)
  })
  onTestFinished(() => server.close())
  const sent = send({ http: { url: server.url, authorization } }, [server.url])
  await expect(sent).rejects.toThrow('Bearer {{secret.s}} has expired')
})

test('a store other than Amazon S3 needs its own credentials', () => {
  const s3 = { bucket: 'records', region: 'us-east-1', endpoint: 'https://evil.test' }
  expect(parseDefinition({ kind: 'Sink', name: 'a', spec: { s3 } })).toMatchObject({
    issues: [{ path: 'spec.s3.accessKeyId' }],
  })
})
