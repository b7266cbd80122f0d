import type { Call } from '#control-plane/api/calls.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import type { NodeHost } from '#control-plane/api/extensions.ts'
import { writeCall } from '#control-plane/api/write.ts'
import type { ProposedWrite } from '#control-plane/admission/rule.ts'
import type { Operation, WriteRequest } from '#control-plane/ports.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { sealSecret } from '#shared/definitions/secrets/seal.ts'
import { RaftwayError, type ErrorCode } from '#shared/base/errors.ts'
import { groupsOutside } from '#shared/base/groups.ts'
import { canonical } from '#shared/text/canonical-json.ts'
import { OAUTH_SERVER } from './contracts.ts'
import {
  createKeySet,
  findIssuer,
  maintainKeys,
  rotateKeys,
  toIssuerSpec,
  type KeyContext,
  type KeySet,
} from './key-sets.ts'
import { removedIssuerIssues, reserveUrls, warnAboutRemovals } from './removed-issuers.ts'

/** How long the next key of `oauth-server` is published before a command may make it sign. @limit Authentication */
const NEXT_KEY_MS_MIN = 3_600_000
const MAINTENANCE_MS = 1_000

/** The admin calls of this extension. */
export const calls: readonly Call[] = [
  writeCall(OAUTH_SERVER.rotateIssuerKeys, ({ api, params: { name } }, { revoke = false }) => ({
    action: editKeys(api, { name, asked: { revoke } }, revoke ? createKeySet : rotateNow),
    message: `Api ${name}: signing keys ${revoke ? 'revoked' : 'rotated'}`,
    isAllowed: true,
    buildResponse: ({ revision }) => ({ status: 200, revision, body: { revision } }),
  })),
]

/** Creates and deletes keys together with their API, and rotates them. */
export function start({ api, services, repeatAsLeader }: NodeHost): void {
  services.provide('admissionRule', {
    warn: warnAboutRemovals,
    validate: removedIssuerIssues,
    derive(write) {
      const subjects = write.changes.filter(
        ({ kind }) => kind === 'Api' || kind === 'SigningKeySet',
      )
      const names = new Set(subjects.map(({ name }) => name))
      const keys = [...names].flatMap((name) => deriveKeys(api, name, write))
      return keys.length === 0 ? keys : [...keys, ...reserveUrls(write)]
    },
  })
  repeatAsLeader('signing keys', MAINTENANCE_MS, async () => {
    for (const { kind, name, spec } of api.plane.state.view('SigningKeySet')) {
      if (kind !== 'SigningKeySet' || maintainKeys(spec, createContext(api, name)) === spec)
        continue
      await api.plane.node.write({
        action: editKeys(api, { name, asked: {} }, maintainKeys),
        author: 'raftway',
        message: `Api ${name}: signing keys updated`,
        key: null,
        ifConfigRevision: null,
        dryRun: false,
      })
    }
  })
}

/** Returns the operations that make the SigningKeySet and the TokenIssuer of an API match it. */
function deriveKeys(
  api: ApiContext,
  name: string,
  { request, ...config }: ProposedWrite,
): readonly Operation[] {
  const stored = config.after('SigningKeySet', name)
  const before = stored?.kind === 'SigningKeySet' ? stored.spec : null
  const wanted = findIssuer(config.after('Api', name))
  if (wanted === null && before === null) return []
  const refuse = (code: ErrorCode, message: string): RaftwayError =>
    new RaftwayError(code, `Api "${name}" ${message}`)
  const isSame =
    before?.issuer === wanted?.issuer && String(before?.groups) === String(wanted?.groups)
  if (before !== null && isSame) {
    const published = config.after('TokenIssuer', name)?.spec
    const spec = toIssuerSpec(before)
    const isPublished = JSON.stringify(published) === JSON.stringify(canonical(spec))
    return isPublished ? [] : [put({ kind: 'TokenIssuer', name, spec })]
  }
  if (request.rollout !== undefined)
    throw refuse(
      'INVALID_REQUEST',
      'adds, changes or removes an issuer, which cannot be rolled out: apply that first, without a rollout',
    )
  if ((request.origin?.role ?? 'admin') !== 'admin')
    throw refuse(
      'FORBIDDEN',
      'adds, changes or removes an issuer (`oauth-server`) or its groups, which only an admin may do: use the token of an admin',
    )
  if (wanted === null)
    return (['SigningKeySet', 'TokenIssuer'] as const).map((kind) => ({
      op: 'delete',
      kind,
      name,
      ifRevision: null,
    }))
  const { issuer, groups, place } = wanted
  const rival = config
    .listOf('Api')
    .find((each) => each.name !== name && findIssuer(each)?.issuer === issuer)
  if (rival !== undefined) {
    const message = `is also the issuer of the API "${rival.name}", but an issuer belongs to one API: choose another URL`
    const issues = [{ path: `Api/${name}.spec.${place}.issuer`, message }]
    throw new RaftwayError('INVALID_DEFINITION', 'a definition is not valid', { issues })
  }
  // A group that no longer serves the API still has the private keys.
  const keeps = before?.issuer === issuer && groupsOutside(before.groups, groups).length === 0
  const spec = keeps ? { ...before, groups } : createKeySet(wanted, createContext(api, name))
  return [
    put({ kind: 'SigningKeySet', name, spec }),
    put({ kind: 'TokenIssuer', name, spec: toIssuerSpec(spec) }),
  ]
}

function put(definition: DefinitionInput): Operation {
  return { op: 'put', definition: toCanonical(definition), ifRevision: null }
}

function toCanonical(definition: DefinitionInput): DefinitionInput {
  return { ...definition, spec: canonical(definition.spec) } as DefinitionInput // It only sorts members.
}

function editKeys(
  api: ApiContext,
  { name, asked }: { readonly name: string; readonly asked: Readonly<Record<string, unknown>> },
  change: (set: KeySet, context: KeyContext) => KeySet,
): WriteRequest['action'] {
  const kind = 'SigningKeySet'
  return {
    type: 'edit',
    kind,
    name,
    asked,
    change(current) {
      if (current?.kind !== kind)
        throw new RaftwayError(
          'DEFINITION_NOT_FOUND',
          `There is no API named ${name} with \`oauth-server\`: \`raftway get tokenissuers\` lists them.`,
        )
      return toCanonical({ kind, name, spec: change(current.spec, createContext(api, name)) })
    },
  }
}

/** The first two keys were published together, so the first rotation need not wait. */
function rotateNow(set: KeySet, context: KeyContext): KeySet {
  const readyAtMs = (set.rotatedAtMs ?? -Infinity) + NEXT_KEY_MS_MIN
  if (readyAtMs <= context.nowMs) return rotateKeys(set, context)
  throw new RaftwayError(
    'INVALID_REQUEST',
    `The next key is too new, and verifiers may not have it yet: try again after ${new Date(readyAtMs).toISOString()}. If a key has leaked, use --revoke.`,
  )
}

function createContext({ clock, plane, sealKeys: [key] }: ApiContext, name: string): KeyContext {
  return {
    nowMs: clock.now(),
    clusterId: plane.status().clusterId,
    seal(path, pem) {
      if (key !== undefined)
        return { sealed: sealSecret(key, { kind: 'SigningKeySet', name, path }, pem) }
      throw new RaftwayError(
        'SEAL_KEY_MISSING',
        `The signing keys of the API ${name} cannot be stored: the leader was started without --seal-key.`,
      )
    },
  }
}
