// Decides which changes of a write go in steps, and enforces the rollout rule: `rollout` in Defaults.
import { X509Certificate } from 'node:crypto'
import { RaftwayError } from '#shared/base/errors.ts'
import { ALL_GROUPS, shareGroup } from '#shared/base/groups.ts'
import type { CertificateSpec } from '#shared/definitions/certificate.ts'
import { coversHost, hostsOfCertificate } from '#shared/definitions/certificate-hosts.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import type { DefaultsSpec } from '#shared/definitions/defaults.ts'
import { toDefinitionInput, type DefinitionInput } from '#shared/definitions/kinds.ts'
import {
  managedFieldsOf,
  managerOf,
  sharesSource,
  withManaged,
} from '#shared/definitions/managed.ts'
import type { RolloutOptions, RolloutRule } from '#shared/definitions/rollout.ts'
import { listReferences } from '#shared/routing/teams/violations.ts'
import { canonical, canonicalJson } from '#shared/text/canonical-json.ts'
import { parseDuration } from '#shared/text/duration.ts'
import type { Operation, WriteRequest } from '../ports.ts'
import { serializeContent } from './expand.ts'
import type { Overlay } from './overlay.ts'
import { isStaged, keyOf, movedBy, put, toSubject, type Staging } from './rollouts.ts'

/** How a write reaches the gateways. */
type Delivery = {
  /** The request for the admission rules. It has `rollout` if the rule stages it. */
  readonly request: WriteRequest
  /** Omitted: all gateways get the whole write at once. */
  readonly staging?: Staging
  /** A conflicting rollout halts, so that the write does not wait. */
  readonly isUrgent: boolean
}

const NO_DEFAULTS: DefinitionInput = { kind: 'Defaults', name: 'default', spec: {} }

/** The rollout rule of a config, if it has one. */
export function findRolloutRule(config: Pick<Overlay, 'get'>): RolloutRule | undefined {
  return ruleOf(config.get('Defaults', 'default'))
}

/** Whether `planDelivery` may have to read the whole config, even for a small request. */
export function mayBeStaged({ action, rollout, pace }: WriteRequest, config: Overlay): boolean {
  if (rollout !== undefined) return true
  if (pace !== 'rule' || findRolloutRule(config) === undefined) return false
  if (action.type === 'edit') return isStaged(action.kind)
  return (
    action.type !== 'operations' || action.operations.some((each) => isStaged(toSubject(each).kind))
  )
}

/** Decides how the operations of a request are delivered, by the rule from before the write. Throws FORBIDDEN. */
export function* planDelivery(
  request: WriteRequest,
  operations: readonly Operation[],
  config: Overlay,
): Generator<undefined, Delivery> {
  const { rollout: asked, pace, expect = [] } = request
  const rule = findRolloutRule(config)
  const changesRule = operations.some(
    (each) =>
      toSubject(each).kind === 'Defaults' &&
      canonicalJson(ruleOf(writtenBy(each))) !== canonicalJson(rule),
  )
  if (changesRule)
    assertAdmin(request, 'set, change or remove `rollout` in Defaults. Keep that field as it is')
  if (skipsSteps(request, config))
    assertAdmin(request, 'promote a rollout that Defaults require. Wait for its steps, or abort it')
  const direct = { request, isUrgent: changesRule }
  if (asked === undefined && (rule === undefined || pace === undefined)) return direct
  if (asked === undefined && pace === 'urgent') return { request, isUrgent: true }

  const { staged, immediate } = yield* divide(request, operations, config)
  if (staged.length === 0)
    return { request, isUrgent: changesRule || (rule !== undefined && immediate.length > 0) }
  const moved = yield* movedBy({ staged, immediate }, config)
  const staging = { keys: new Set(staged.map(keyOf)), immediate, moved }
  const groups = [...staging.keys].flatMap((key) => {
    const { before, after } = moved.get(key) ?? {}
    return [...(before?.groups ?? []), ...(after?.groups ?? [])]
  })
  const required = rule && covers(rule, groups) ? rule : undefined
  if (asked !== undefined) {
    if (required !== undefined) assertNoWeaker(asked, required)
    return { ...direct, staging }
  }
  if (required === undefined) return direct
  // Clients may not call a new API until it exists everywhere, so waiting for their requests would never end.
  const isNew = staged.map(toSubject).every(({ kind, name }) => !config.find(kind, name))
  const rollout = {
    steps: required.steps,
    bakeMs: parseDuration(required.bake) ?? 0,
    expect,
    ifUnknown: required.ifUnknown ?? 'wait',
    ...(isNew && { ifUnknown: 'proceed' as const }),
    requiredIn: required.groups ?? [ALL_GROUPS],
  }
  return { ...direct, request: { ...request, rollout }, staging }
}

/** Divides the operations that change something. A definition is in both lists if only some of its fields change at once. */
function* divide({ rollout }: WriteRequest, operations: readonly Operation[], config: Overlay) {
  const staged: Operation[] = []
  const immediate: Operation[] = []
  const isByRule = rollout === undefined
  const plans = new Set(
    operations
      .map(writtenBy)
      .flatMap((each) => (each?.kind === 'Consumer' && each.spec.plans) || []),
  )
  const used = new Set<string>()
  for (const operation of operations) {
    yield
    const { kind, name } = toSubject(operation)
    const absent = kind === 'Defaults' ? NO_DEFAULTS : undefined
    const [before = absent, after = absent] = [config.get(kind, name), writtenBy(operation)]
    if (isSame(before, after)) continue
    const early =
      before && after && (isByRule || absent) ? withImmediateFields(before, after) : before
    // A Consumer changes at once, so its new Plan must exist everywhere.
    const isNeeded = isByRule && kind === 'Plan' && before === undefined && plans.has(name)
    if (!isStaged(kind) || isNeeded || isSame(early, after)) {
      immediate.push(operation)
      continue
    }
    staged.push(operation)
    if (early && !isSame(early, before)) immediate.push(put(early))
    for (const { key } of before ? listReferences(before) : []) used.add(key)
  }
  // The stable side needs a Secret until its last reference is gone.
  const mustStay = (each: Operation): boolean =>
    each.op === 'delete' && each.kind === 'Secret' && used.has(definitionKey(each.kind, each.name))
  return {
    staged: [...staged, ...immediate.filter(mustStay)],
    immediate: immediate.filter((each) => !mustStay(each)),
  }
}

/** The stable version of a definition, with what is never staged of the new one: the rule, the ownership, and a renewed certificate. */
function withImmediateFields(before: DefinitionInput, after: DefinitionInput): DefinitionInput {
  const { team, sharedWith } = after
  if (before.kind === 'Defaults' && after.kind === 'Defaults')
    return {
      ...after,
      spec: canonical({ ...before.spec, rollout: after.spec.rollout }) as DefaultsSpec,
    } // Only the order changes.
  if (before.kind === 'Certificate' && after.kind === 'Certificate') {
    const isByHand = managerOf(before) === null && managerOf(after) === null
    if (isByHand ? isRenewal(before.spec, after.spec) : sharesSource(after, before))
      return withManaged(
        { ...after, spec: { ...before.spec, ocsp: after.spec.ocsp } },
        managedFieldsOf(after),
      )
  }
  return toDefinitionInput({ ...before, team, sharedWith })
}

/** Whether a new certificate serves the same hosts as the old one. */
function isRenewal(before: CertificateSpec, { certificate = '' }: CertificateSpec): boolean {
  const hosts = hostsOfCertificate(before)
  if (before.hosts === undefined)
    return hosts.toSorted().join() === hostsOfCertificate({ certificate }).toSorted().join()
  const [old, renewed] = [
    new X509Certificate(before.certificate ?? ''),
    new X509Certificate(certificate),
  ]
  return hosts.every((host) => coversHost(renewed, host) || !coversHost(old, host))
}

function skipsSteps({ action }: WriteRequest, config: Overlay): boolean {
  if (action.type !== 'end-rollout' || action.state !== 'promoted') return false
  const [rule, rollout] = [findRolloutRule(config), config.get('Rollout', action.id)]
  if (rule === undefined || rollout?.kind !== 'Rollout') return false
  return rollout.spec.state === 'running' && covers(rule, rollout.spec.groups)
}

/** The writes of a node have no origin. */
function assertAdmin({ origin }: WriteRequest, what: string): void {
  if (origin === undefined || origin.role === 'admin') return
  throw new RaftwayError('FORBIDDEN', `Only an admin may ${what}.`)
}

function assertNoWeaker(
  asked: RolloutOptions,
  { steps, bake, ifUnknown = 'wait' }: RolloutRule,
): void {
  const isWeaker =
    steps.some((percent, at) => (asked.steps[at] ?? Infinity) > percent) ||
    asked.bakeMs < (parseDuration(bake) ?? 0) ||
    (asked.ifUnknown === 'proceed' && ifUnknown === 'wait')
  if (!isWeaker) return
  const detail = `This rollout is weaker than Defaults require: --rollout ${steps.join()} --bake ${bake} --if-unknown ${ifUnknown}. Omit its options, or choose stricter ones.`
  throw new RaftwayError('FORBIDDEN', detail)
}

function covers(rule: RolloutRule, groups: readonly string[]): boolean {
  return shareGroup(rule.groups ?? [ALL_GROUPS], groups)
}

function ruleOf(definition: DefinitionInput | undefined): RolloutRule | undefined {
  return definition?.kind === 'Defaults' ? definition.spec.rollout : undefined
}

function writtenBy(operation: Operation): DefinitionInput | undefined {
  return operation.op === 'put' ? operation.definition : undefined
}

function isSame(a: DefinitionInput | undefined, b: DefinitionInput | undefined): boolean {
  return (a && serializeContent(a)) === (b && serializeContent(b))
}
