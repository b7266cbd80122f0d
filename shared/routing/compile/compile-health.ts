import type { HealthSpec } from '../../definitions/upstreams/health.ts'
import { hostNamed } from '../../definitions/upstreams/host-header.ts'
import type { UpstreamSpec } from '../../definitions/upstreams/upstream.ts'
import type { ActiveCheck, CompiledHealth, PassiveJudgement } from '../types.ts'

const CHECK_INTERVAL_MS_DEFAULT = 10_000
const CHECK_TIMEOUT_MS_DEFAULT = 2_000
const UNHEALTHY_AFTER_DEFAULT = 3
const HEALTHY_AFTER_DEFAULT = 2
const FAILURES_IN_ROW_DEFAULT = 5
const EJECT_MS_DEFAULT = 30_000
const EJECT_LONGEST_MS_DEFAULT = 300_000
const EJECT_PERCENT_DEFAULT = 50
const PANIC_PERCENT_DEFAULT = 10

/** Shared by all upstreams without health options. */
const NO_HEALTH_CHECKS: CompiledHealth = {
  active: null,
  passive: null,
  panicPercent: PANIC_PERCENT_DEFAULT,
  slowStartMs: 0,
}

/** The fields of an upstream that its health checks need. */
type HealthCheckFields = Pick<UpstreamSpec, 'hostHeader' | 'tls' | 'protocol' | 'proxyProtocol'>

/** Returns health options with their defaults. */
export function compileHealth(
  spec: HealthSpec | undefined,
  upstream: HealthCheckFields,
): CompiledHealth {
  if (spec === undefined) return NO_HEALTH_CHECKS
  return {
    active: spec.active === undefined ? null : compileActive(spec.active, upstream),
    passive: spec.passive === undefined ? null : compilePassive(spec.passive),
    panicPercent: spec.panicPercent ?? PANIC_PERCENT_DEFAULT,
    slowStartMs: spec.slowStartMs ?? 0,
  }
}

function compileActive(
  spec: NonNullable<HealthSpec['active']>,
  { hostHeader, tls, protocol, proxyProtocol }: HealthCheckFields,
): ActiveCheck {
  return {
    type: spec.type ?? 'http',
    path: spec.path ?? '/',
    host: spec.host ?? hostNamed(hostHeader),
    statuses: spec.statuses ?? null,
    service: spec.service ?? '',
    port: spec.port ?? null,
    tls: tls ?? null,
    protocol: protocol ?? 'http1',
    proxyProtocol: proxyProtocol ?? 'none',
    intervalMs: spec.intervalMs ?? CHECK_INTERVAL_MS_DEFAULT,
    timeoutMs: spec.timeoutMs ?? CHECK_TIMEOUT_MS_DEFAULT,
    unhealthyAfter: spec.unhealthyAfter ?? UNHEALTHY_AFTER_DEFAULT,
    healthyAfter: spec.healthyAfter ?? HEALTHY_AFTER_DEFAULT,
  }
}

function compilePassive(spec: NonNullable<HealthSpec['passive']>): PassiveJudgement {
  const ejectMs = spec.ejectMs ?? EJECT_MS_DEFAULT
  return {
    failuresInRow: spec.failuresInRow ?? FAILURES_IN_ROW_DEFAULT,
    ejectMs,
    ejectMsMax: Math.max(ejectMs, spec.ejectMsMax ?? EJECT_LONGEST_MS_DEFAULT),
    ejectPercentMax: spec.ejectPercentMax ?? EJECT_PERCENT_DEFAULT,
  }
}
