import type { ApiContext } from '#control-plane/api/context.ts'
import { Gauge, type Registry } from 'prom-client'
import { rawCall, type Call } from '#control-plane/api/calls.ts'
import { findShown } from '#control-plane/api/definitions/shown.ts'
import { sealingFailed } from '#control-plane/api/definitions/sealing.ts'
import type { NodeHost } from '#control-plane/api/extensions.ts'
import { runWrite, type WriteHandler } from '#control-plane/api/write.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { toDefinitionInput } from '#shared/definitions/kinds.ts'
import { managerOf } from '#shared/definitions/managed.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { canonical } from '#shared/text/canonical-json.ts'
import { ACME } from './contracts.ts'
import { parseRecord } from './issuance.ts'
import type { OrderRecord } from './kinds.ts'
import { Renewer } from './renewer.ts'

/** The admin calls of this extension. */
export const calls: readonly Call[] = [
  rawCall(ACME.renewCertificate, (call) =>
    runWrite(call, renewCertificate, definitionKey('Certificate', call.params.name)),
  ),
]

/** Registers the metrics of this extension. */
export function addMetrics(registers: Registry[], api: ApiContext | null): void {
  void new Gauge({
    name: 'raftway_acme_failing',
    help: '1 while the order of a Certificate fails, or waits for gateways.',
    labelNames: ['kind', 'name'],
    registers,
    collect() {
      this.reset()
      for (const each of api?.plane.state.view('Certificate') ?? []) {
        if (each.kind === 'Certificate' && each.spec.acme)
          this.set({ kind: each.kind, name: each.name }, each.spec.status?.error ? 1 : 0)
      }
    },
  })
}

/** What ACME adds to a node. */
export function start({ api, services, guard }: NodeHost): AsyncDisposable {
  services.provide('admissionRule', {
    resolve(written) {
      const first = written.find(({ definition }) => managerOf(definition) === 'acme')
      if (first === undefined || api.sealKeys.length > 0) return Promise.resolve([])
      const message = 'needs a key that cannot be sealed: this node was started without --seal-key'
      return Promise.reject(sealingFailed([{ path: `${first.path}.spec.acme`, message }], true))
    },
  })
  const renewer = new Renewer(api, guard)
  return { [Symbol.asyncDispose]: () => renewer.close() }
}

/** Ends the pause after a failure, but not one that the authority has asked for. */
const renewCertificate: WriteHandler<typeof ACME.renewCertificate, unknown> = async ({
  api,
  request,
  params: { name },
}) => {
  await api.plane.node.readBarrier(api.bounds.catchUpMs)
  const { spec } = findShown(api, request, { kind: 'Certificate', name })
  if (spec.acme === undefined)
    throw new RaftwayError(
      'INVALID_REQUEST',
      `The Certificate ${name} has no \`acme\`, so the cluster cannot renew it.`,
    )
  return {
    action: {
      type: 'edit',
      kind: 'AcmeOrder',
      name,
      asked: { call: 'renew' },
      change(current) {
        const record = parseRecord(current)
        if (current?.kind !== 'AcmeOrder' || record === null)
          throw new RaftwayError(
            'INVALID_REQUEST',
            `The first order of the Certificate ${name} is about to start.`,
          )
        const failure = record.failure && {
          ...record.failure,
          retryAtMs: Math.max(record.failure.notBeforeMs, record.failure.sinceMs),
        }
        return toDefinitionInput({
          ...current,
          spec: canonical({ ...record, failure, renew: true }) as OrderRecord,
        }) // It only sorts members.
      },
    },
    message: `Certificate ${name}: renewal requested`,
    isAllowed: true,
    hiddenPath: 'operations.0',
    buildResponse: ({ revision }) => ({ status: 200, revision, body: { revision } }),
  }
}
