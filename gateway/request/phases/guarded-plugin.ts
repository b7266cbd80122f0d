import { catalog } from '#shared/registry/catalog.ts'
import type { AsyncResource } from 'node:async_hooks'
import { describeError } from '#shared/base/errors.ts'
import { Identity } from '../../callers/consumers/identity.ts'
import type {
  Check,
  Forwarder,
  PluginPhases,
  RequestContext,
  TargetCredential,
} from '../context.ts'
import type { ExchangeHandler } from '../../http/exchange.ts'
import type { FetchHandler } from '../fetch-handler.ts'
import { errorReply, withReason, type Reply } from '../../http/reply.ts'
import { isWhole, type BodyFilter } from './body-filter.ts'
import { PLUGIN_SCOPE, sharedScope, type PluginScope } from './plugin-scope.ts'
import type { Authenticator, CompiledPlugin, SharedServices } from './plugin.ts'
import { Step, type Scheduler, type StepKind } from '../scheduling/scheduler.ts'
import type { PluginWork } from './plugin.ts'
import { HttpHeaders, type ReadonlyHeaders } from '../../http/headers.ts'
import type { ResponseWriter } from './response-writer.ts'

type ReportingServices = Pick<SharedServices, 'warn' | 'metrics'>

/** What all calls of one phase of a plugin share. */
type Phase = {
  readonly report: (error: unknown) => void
  /** Null: each request gets a scope of its own. */
  readonly shared: AsyncResource | null
  /** For the access record, after an exception. */
  readonly reason: string | null
  /** Null: the code is not timed. */
  readonly timing: { readonly scheduler: Scheduler; readonly step: Step } | null
}

/** Runs code of a plugin for a request. With `kind`, that code is a step which can wait for its turn. */
type Guard = (context: RequestContext, kind?: StepKind) => Scope

type Wrappers = {
  readonly [Name in keyof CompiledPlugin]-?: (
    phase: NonNullable<CompiledPlugin[Name]>,
    guard: Guard,
  ) => NonNullable<CompiledPlugin[Name]>
}

const FAILED = errorReply('INTERNAL.plugin')

/** In these phases, built-in plugins return a promise for everything that the request waits for. So all requests can share one scope. */
const FREQUENT = new Set([
  'request',
  'around',
  'authenticator',
  'requestHead',
  'requestBody',
  'beforeLimits',
  'respond',
  'response',
  'responseBody',
  'done',
])

/**
 * Compiles a plugin so that an exception fails one request and not the worker. Every plugin passes through here. The exception
 * is logged and counted. The client gets 500 INTERNAL, or a broken response if the response has started. A plugin that cannot
 * be compiled fails all requests of its routes.
 */
export function guarded(
  name: string,
  compile: () => CompiledPlugin,
  services: ReportingServices & { readonly scheduler: Scheduler },
): CompiledPlugin {
  try {
    const plugin = compile()
    const phases = Object.entries(WRAPPERS).flatMap(([phase, wrap]) => {
      const given = plugin[phase as keyof Wrappers]
      if (given === undefined) return []
      // Each wrapper gets the phase of its own name.
      return [[phase, wrap(given as never, createGuard(name, phase, services))]]
    })
    return Object.fromEntries(phases)
  } catch (error) {
    const report = reporter({ plugin: name, phase: 'compile' }, services)
    return {
      request() {
        report(error)
        return withReason(FAILED, thrownIn(name, 'compile'))
      },
    }
  }
}

function createGuard(
  plugin: string,
  name: string,
  services: ReportingServices & { readonly scheduler: Scheduler },
): Guard {
  const { scheduler } = services
  const report = reporter({ plugin, phase: name }, services)
  const shared =
    FREQUENT.has(name) && !catalog().custom.includes(plugin) ? sharedScope(report) : null
  const phaseOf = (kind: StepKind | null): Phase => ({
    report,
    shared,
    reason: thrownIn(plugin, name),
    timing: { scheduler, step: new Step(plugin, kind) },
  })
  const immediate = phaseOf(null)
  let scheduled: Phase | null = null
  return (context, kind) =>
    new Scope(context, kind === undefined ? immediate : (scheduled ??= phaseOf(kind)))
}

/** Returns what a plugin needs for work that its phases do not show. */
export function pluginWork(
  plugin: string,
  services: ReportingServices & { readonly scheduler: Scheduler },
): PluginWork {
  const guard = createGuard(plugin, 'schedule', services)
  const elsewhere = new Step(plugin, null)
  return {
    schedule: (context, bytes, work) => guard(context, 'body').step(bytes, work, () => true),
    addTime: (context, ms) => services.scheduler.count(elsewhere, context, ms > 0 ? ms : 0),
  }
}

/** The message of the exception may contain a credential, so only the log gets it. */
function thrownIn(plugin: string, phase: string): string {
  return `the plugin ${plugin} failed in the phase ${phase}: the log of the gateway has the error`
}

/** For plugins that take over the events of an exchange. The listener calls them, outside any phase. */
export function attachGuarded(context: RequestContext, handler: ExchangeHandler): void {
  const report = PLUGIN_SCOPE.getStore()?.report ?? rethrow
  const scope = new Scope(context, { report, shared: null, reason: null, timing: null })
  context.internal.exchange.attach({
    onBodyData: (bytes, from, to) =>
      scope.runOrFail(() => handler.onBodyData(bytes, from, to), false),
    onBodyEnd: (trailers) => scope.runOrFail(() => handler.onBodyEnd(trailers), undefined),
    onBodyPause: () => scope.runOrFail(() => handler.onBodyPause(), undefined),
    onDrain: () => scope.runOrFail(() => handler.onDrain(), undefined),
    onAbort: () => scope.run(() => handler.onAbort(), undefined),
    onCutOff(code) {
      if (scope.run(() => handler.onCutOff(code), THROWN) === THROWN)
        context.internal.exchange.abort()
    },
  })
}

function rethrow(error: unknown): never {
  throw error
}

function reporter(
  place: { readonly plugin: string; readonly phase: string },
  { warn, metrics }: ReportingServices,
): (error: unknown) => void {
  return (error) => {
    metrics.count('pluginFailures')
    warn({ ...place, reason: describeError(error) }, 'a plugin threw an error')
  }
}

class Scope implements PluginScope {
  readonly report: (error: unknown) => void
  readonly #context: RequestContext
  readonly #phase: Phase
  #hasFailed = false

  constructor(context: RequestContext, phase: Phase) {
    this.#context = context
    this.#phase = phase
    this.report = phase.report
  }

  /** Returns the result of `code`, or `fallback` if it throws. */
  run<T, F>(code: () => T, fallback: F): T | F {
    const { shared, timing } = this.#phase
    const entered = timing === null ? 0 : timing.scheduler.enter()
    try {
      return shared === null ? PLUGIN_SCOPE.run(this, code) : shared.runInAsyncScope(code)
    } catch (error) {
      this.#onThrown(error)
      return fallback
    } finally {
      timing?.scheduler.leave(entered, timing.step, this.#context)
    }
  }

  /** Like `await`, for a step over `bytes`, which first waits for its turn if it is expensive. */
  step<T>(
    bytes: number,
    code: () => T | Promise<T>,
    isValid: (result: unknown) => boolean,
  ): T | Reply | Promise<T | Reply> {
    const { timing } = this.#phase
    const work = (): T | Reply | Promise<T | Reply> => this.await(code, isValid)
    return timing === null ? work() : timing.scheduler.run(timing.step, this.#context, bytes, work)
  }

  /** Like `run`, for code whose result cannot refuse the request. */
  runOrFail<T, F>(code: () => T, fallback: F): T | F {
    const result = this.run(code, THROWN)
    if (result !== THROWN) return result
    this.fail()
    return fallback
  }

  /** Like `run`, but an unexpected result is a failure too. */
  expect<T>(code: () => T, isValid: (result: unknown) => boolean): T | Reply {
    return this.#checked(this.run(code, FAILED), isValid)
  }

  /** Like `expect`, for code that may return a promise. Never rejects. */
  await<T>(
    code: () => T | Promise<T>,
    isValid: (result: unknown) => boolean,
  ): T | Reply | Promise<T | Reply> {
    const result = this.run(code, FAILED)
    if (!(result instanceof Promise)) return this.#checked(result, isValid)
    return result.then(
      (later) => this.#checked(later, isValid),
      (error: unknown) => {
        this.#onThrown(error)
        return FAILED
      },
    )
  }

  /** Deferred, because the code that called the plugin expects the request to be in flight when the plugin returns. */
  fail(): void {
    if (this.#hasFailed) return
    this.#hasFailed = true
    const context = this.#context
    context.internal.reason ??= this.#phase.reason
    queueMicrotask(() => {
      if (!context.isOver) context.internal.filteredResponse?.refuse(FAILED)
      if (!context.isOver) context.internal.exchange.handler?.onCutOff('INTERNAL')
    })
  }

  #onThrown(error: unknown): void {
    this.#context.internal.reason ??= this.#phase.reason
    this.report(error)
  }

  #checked<T>(result: T, isValid: (result: unknown) => boolean): T | Reply {
    if (isValid(result) || isReply(result)) return result
    if (result instanceof Promise) result.catch(this.report)
    const type = result instanceof Promise ? 'a promise' : result === null ? 'null' : typeof result
    this.#onThrown(new TypeError(`the phase must not return ${type}`))
    return FAILED
  }
}

const THROWN = Symbol('thrown')

const isUndefined = (result: unknown): boolean => result === undefined
const isBoolean = (result: unknown): boolean => typeof result === 'boolean'
const isBuffer = (result: unknown): boolean => Buffer.isBuffer(result)
const isCaller = (result: unknown): boolean => result === null || result instanceof Identity
const isUpstream = (result: unknown): boolean => result === null || 'targets' in Object(result)
const isCredential = (result: unknown): boolean => result === null || 'sign' in Object(result)
const isNoPromise = (result: unknown): boolean => !(result instanceof Promise)

function isFilter(result: unknown): boolean {
  const { data, whole } = Object(result) as Readonly<Record<string, unknown>>
  return result === null || typeof (whole ?? data) === 'function'
}

function isReply(result: unknown): result is Reply {
  const { status, headers, body } = Object(result) as Partial<Reply>
  return typeof status === 'number' && headers instanceof HttpHeaders && Buffer.isBuffer(body)
}

/** The type requires a wrapper for each phase, so a new phase cannot be forgotten. */
const WRAPPERS: Wrappers = {
  request: guardedCheck,
  beforeLimits: guardedCheck,
  respond: guardedCheck,
  around: ({ plugin, check }, guard) => ({
    plugin,
    check: (inner) => guardedCheck(check(inner), guard),
  }),
  authenticator: guardedAuthenticator,
  allowsOrigin: (allows, guard) => (context) => guard(context).run(() => allows(context), false),
  requestHead: (edit, guard) => (context) =>
    guard(context).expect(() => edit(context), isUndefined),
  requestBody: guardedFilters,
  serve: guardedServe,
  credential: guardedCredential,
  upstreamHead: (inspect, guard) => (context, head) =>
    guard(context).expect(() => inspect(context, head), isUndefined),
  attemptFailed: (choose, guard) => (context, failure) => {
    const upstream = guard(context).expect(() => choose(context, failure), isUpstream)
    return isReply(upstream) ? null : upstream
  },
  sessionTarget: (tokenOf, guard) => (context) => guard(context).run(() => tokenOf(context), null),
  effects: (effects) => effects,
  response: (edit, guard) => (context) => {
    const scope = guard(context)
    if (scope.expect(() => edit(context), isNoPromise) !== FAILED) return
    // The plugin may have to remove a header, so the response must not reach the client.
    withholdResponse(context)
    scope.fail()
  },
  responseBody: guardedFilters,
  responseWriter: (writerOf, guard) => (context, owner, out) => {
    const scope = guard(context)
    const writer = scope.runOrFail(() => writerOf(context, owner, out), null)
    return writer === out ? out : new GuardedWriter(writer, out, scope)
  },
  tunnel: guardedTunnel,
  ownResponse: guardedChange,
  ownError: guardedChange,
  done: (done, guard) => (context) => {
    const scope = guard(context)
    const result: unknown = scope.run(() => done(context), undefined)
    if (result instanceof Promise) result.catch(scope.report)
  },
}

function guardedCheck(check: Check, guard: Guard): Check {
  return (context) =>
    guard(context, 'check').step(
      context.outgoing.body?.length ?? 0,
      () => check(context),
      isUndefined,
    )
}

function guardedChange(
  change: NonNullable<PluginPhases['ownError']>,
  guard: Guard,
): NonNullable<PluginPhases['ownError']> {
  return (context, reply) => guard(context).expect(() => change(context, reply), isReply)
}

function guardedAuthenticator(authenticator: Authenticator, guard: Guard): Authenticator {
  const { authenticate, isRevoked } = authenticator
  return {
    ...authenticator,
    authenticate: (context, lockout) =>
      guard(context, 'check').step(0, () => authenticate(context, lockout), isCaller),
    ...(isRevoked !== undefined && {
      isRevoked: (identity, context) =>
        guard(context).run(() => isRevoked(identity, context), true),
    }),
  }
}

function guardedCredential(
  credentialOf: NonNullable<PluginPhases['credential']>,
  guard: Guard,
): NonNullable<PluginPhases['credential']> {
  return (context, target) => {
    const scope = guard(context)
    const wrap = (given: TargetCredential | Reply | null): TargetCredential | Reply => {
      if (given === null || isReply(given)) return given ?? FAILED
      return {
        sign(request) {
          const signed = scope.runOrFail(() => given.sign(request), request)
          if (typeof signed?.path === 'string' && signed.headers instanceof HttpHeaders)
            return signed
          scope.fail()
          return request
        },
        shouldReplay: (response) =>
          scope.runOrFail(() => given.shouldReplay?.(response), false) === true,
      }
    }
    const result = scope.await<TargetCredential | Reply | null>(
      () => credentialOf(context, target),
      isCredential,
    )
    if (result === null) return null
    return result instanceof Promise ? result.then(wrap) : wrap(result)
  }
}

function guardedFilters(
  filterOf: (context: RequestContext) => BodyFilter | null,
  guard: Guard,
): (context: RequestContext) => BodyFilter | null {
  return (context) => {
    const scope = guard(context)
    const filter = scope.expect(() => filterOf(context), isFilter)
    if (filter === null) return null
    if (isReply(filter)) {
      scope.fail()
      // Holds the message back until then, so that none of it passes unfiltered.
      return { bytesMax: Infinity, whole: () => FAILED }
    }
    if (isWhole(filter)) {
      const whole = (body: Buffer) =>
        guard(context, 'body').step(body.length, () => filter.whole(body), isBuffer)
      return {
        bytesMax: filter.bytesMax,
        whole,
        ...(filter.tooLarge && { tooLarge: filter.tooLarge }),
      }
    }
    return {
      ...(filter.keepsLength === true && { keepsLength: true }),
      ...(Number.isSafeInteger(filter.length) && { length: Number(filter.length) }),
      data: (bytes, from, to, pass) =>
        scope.expect(() => filter.data(bytes, from, to, pass), isBoolean),
      end: (pass) => scope.expect(() => filter.end?.(pass), isUndefined),
    }
  }
}

/** After an exception, nothing passes, and the tunnel is aborted. */
function guardedTunnel(
  filterOf: NonNullable<PluginPhases['tunnel']>,
  guard: Guard,
): NonNullable<PluginPhases['tunnel']> {
  return (context, tunnel) => {
    const scope = guard(context)
    const abortIf = (result: unknown): void => {
      if (result !== FAILED) return
      context.code = 'INTERNAL'
      tunnel.abort()
    }
    const filter = scope.run(() => filterOf(context, tunnel), FAILED)
    if (filter === null) return null
    if (isReply(filter)) {
      // The tunnel is not connected yet.
      queueMicrotask(() => abortIf(filter))
      return { fromClient() {}, fromTarget() {} }
    }
    return {
      fromClient: async (bytes) =>
        abortIf(
          await guard(context, 'message').step(
            bytes.length,
            () => filter.fromClient(bytes),
            isUndefined,
          ),
        ),
      fromTarget: (bytes) => abortIf(scope.expect(() => filter.fromTarget(bytes), isUndefined)),
    }
  }
}

function guardedServe(
  serve: NonNullable<PluginPhases['serve']>,
  guard: Guard,
): NonNullable<PluginPhases['serve']> {
  return (context, forwarder) => {
    const scope = guard(context)
    const isServed = scope.runOrFail(
      () => serve(context, guardedForwarder(forwarder, scope, guard)),
      null,
    )
    if (isServed !== null) return isServed
    // Runs after `fail`, for a plugin that threw before it attached a handler or ended its response.
    queueMicrotask(() => {
      if (!context.isOver && context.response.status === 0) return forwarder.reply(context, FAILED)
      if (!context.isOver) forwarder.ended(context)
      context.internal.exchange.abort()
    })
    return true
  }
}

/** Connections to targets outlive the request, so they are opened outside its scope. */
function guardedForwarder(forwarder: Forwarder, scope: Scope, guard: Guard): Forwarder {
  return {
    ...forwarder,
    forward: (context) => PLUGIN_SCOPE.exit(() => forwarder.forward(context)),
    addResponsePhase: (context, edit) =>
      forwarder.addResponsePhase(context, WRAPPERS.response(edit, guard)),
    fetch(context, headers, receiver) {
      const onThrown = (): void =>
        queueMicrotask(() => {
          fetching.cancel()
          // Lets the receiver release what it holds, such as a cache key that other requests wait for.
          scope.run(() => receiver.onBreak(), undefined)
        })
      const safe = guardedHandler(receiver, scope, onThrown)
      const fetching = PLUGIN_SCOPE.exit(() => forwarder.fetch(context, headers, safe))
      return fetching
    },
  }
}

function guardedHandler(receiver: FetchHandler, scope: Scope, onThrown: () => void): FetchHandler {
  let hasFailed = false
  const call = <T>(code: () => T): T | undefined => {
    const result = hasFailed ? undefined : scope.run(code, THROWN)
    if (result !== THROWN) return result
    hasFailed = true
    scope.fail()
    onThrown()
    return undefined
  }
  return {
    onInterim: (head) => call(() => receiver.onInterim(head)),
    onHead: (head) => call(() => receiver.onHead(head)),
    onData: (bytes, from, to) => call(() => receiver.onData(bytes, from, to)) ?? true,
    onPause: () => call(() => receiver.onPause()),
    onEnd: (trailers) => call(() => receiver.onEnd(trailers)),
    onReply: (reply) => call(() => receiver.onReply(reply)),
    onBreak: () => call(() => receiver.onBreak()),
  }
}

/** Replaces the remaining response phases of a request, so that the client gets nothing but an error. */
function withholdResponse(context: RequestContext): void {
  if (context.internal.plugins === null) return
  context.internal.plugins = {
    ...context.internal.plugins,
    response: null,
    responseBody: null,
    responseWriter: [(_context, _owner, out) => new GuardedWriter(null, out, null)],
    changesResponse: true,
    ownResponse: [() => FAILED],
    ownError: [() => FAILED],
  }
}

/** Drops the rest of the response once the plugin's writer has thrown. Without a writer, it drops all of it. */
class GuardedWriter implements ResponseWriter {
  readonly #writer: ResponseWriter | null
  readonly #out: ResponseWriter
  readonly #scope: Scope | null
  #hasFailed = false

  constructor(writer: ResponseWriter | null, out: ResponseWriter, scope: Scope | null) {
    this.#writer = writer
    this.#out = out
    this.#scope = scope
  }

  start(status: number, headers: ReadonlyHeaders, length: number | null): void {
    this.#call((writer) => writer.start(status, headers, length))
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    return this.#call((writer) => writer.write(bytes, from, to)) ?? true
  }

  flush(): void {
    this.#call((writer) => writer.flush())
  }

  endResponse(trailers: ReadonlyHeaders): void {
    this.#call((writer) => writer.endResponse(trailers))
  }

  end(trailers?: ReadonlyHeaders): void {
    this.#call((writer) => writer.end(trailers))
  }

  withdraw(): boolean {
    return this.#call((writer) => writer.withdraw?.()) === true
  }

  abort(): void {
    // A failed writer still gets this call, to release its resources.
    this.#scope?.run(() => this.#writer?.abort(), undefined)
    this.#out.abort()
  }

  #call<T>(code: (writer: ResponseWriter) => T): T | undefined {
    const writer = this.#writer
    if (writer === null || this.#scope === null || this.#hasFailed) return undefined
    const result = this.#scope.runOrFail(() => code(writer), THROWN)
    if (result !== THROWN) return result
    this.#hasFailed = true
    return undefined
  }
}
