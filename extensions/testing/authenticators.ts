import type { PluginCode } from '#gateway/request/phases/code.ts'
import type { TestCredentials, TestRequest } from '#sdk/callers/test-credentials.ts'
import { catalog } from '#shared/registry/catalog.ts'
import { findLoginRules } from '#shared/registry/sections.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { getOwnMember } from '#shared/text/json.ts'

type Credentials = TestCredentials<object>
type Call = Parameters<NonNullable<Credentials['respond']>>[0]

/** The authenticators of a test's gateway, as far as they support test credentials. */
export class Authenticators {
  readonly #byName: ReadonlyMap<string, Credentials>
  /** The plugins that the worker has set up. */
  readonly #inUse: (readonly [Credentials, options: object])[] = []

  private constructor(byName: ReadonlyMap<string, Credentials>) {
    this.#byName = byName
  }

  /** Loads the `testCredentials` of these plugins. */
  static async load(plugins: PluginCode): Promise<Authenticators> {
    const byName = new Map<string, Credentials>()
    for (const [name, { load }] of catalog().plugins) {
      const module = plugins.has(name) ? await load?.testCredentials?.() : undefined
      // `definePlugin` has checked the member.
      if (module !== undefined)
        byName.set(name, getOwnMember({ ...module }, 'testCredentials') as Credentials)
    }
    return new Authenticators(byName)
  }

  /** The plugins with test credentials. */
  get names(): Iterable<string> {
    return this.#byName.keys()
  }

  /** Returns the code for the worker. With `trust`, the plugins also accept test credentials. */
  wrap(code: PluginCode, mode: 'trust' | 'unchanged'): PluginCode {
    const wrapped = new Map(code)
    for (const [name, credentials] of this.#byName) {
      const setup = code.get(name)
      if (setup === undefined) continue
      wrapped.set(name, (options, host) => {
        this.#inUse.push([credentials, options])
        return setup((mode === 'trust' && credentials.trust?.(options)) || options, host)
      })
    }
    return wrapped
  }

  /** Adds the credentials that a route needs. False: none of its plugins can identify the caller. */
  authenticate(request: TestRequest, plugins: PluginSet): boolean {
    const needsAll = findLoginRules(plugins)?.require === 'all'
    let isAdded = false
    for (const [name, credentials] of this.#byName) {
      const options = getOwnMember(plugins, name)
      if (typeof options !== 'object' || options === null || (isAdded && !needsAll)) continue
      // With `require: all`, a key does not have to carry the claims of the token that comes with it.
      const withoutClaims = { ...request, caller: { ...request.caller, claims: null } }
      const mayOmitClaims = needsAll && request.caller.consumer !== null
      if (credentials.authenticate(request, options)) isAdded = true
      else if (mayOmitClaims) credentials.authenticate(withoutClaims, options)
    }
    return isAdded
  }

  /** Responds in place of the identity service at a URL. Null: no plugin has one there. */
  respond(call: Call): ReturnType<NonNullable<Credentials['respond']>> {
    for (const [credentials, options] of this.#inUse.toReversed()) {
      const response = credentials.respond?.(call, options) ?? null
      if (response !== null) return response
    }
    return null
  }
}
