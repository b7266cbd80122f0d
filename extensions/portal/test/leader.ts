// Helpers for tests that play the part of a gateway, and call the nodes themselves.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { expect, onTestFinished } from 'vitest'
import type { Account, Action, Result } from '../contracts.ts'
import { call } from '#test/conformance/api-client.ts'
import { json } from 'node:stream/consumers'
import { createServer } from 'node:http'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'

export type Mail = { readonly to: string; readonly subject: string; readonly text: string }

const access = [{ api: 'shop' }]
const PLANS = {
  free: { access, quotas: [{ name: 'monthly', limit: 10, period: 'month' }] },
  plus: { access },
  business: { access },
  internal: {},
}

let clients = 0

/** A portal of its own on a running cluster, with a server that receives its mail. */
export class TestPortal {
  readonly name = `portal-${randomUUID().slice(0, 8)}`
  readonly mails: Mail[] = []
  /** The status with which the mail server responds. */
  mailStatus = 204
  /** The node that gets the calls. */
  url: string

  private constructor(url: string) {
    this.url = url
  }

  /** `options` replace those of the plugin. `mail` is merged. `oidc` is for the route `openid`, and `host` for the API. */
  static async open(
    url: string,
    { mail = {}, oidc, host, ...options }: Record<string, object | string | undefined> = {},
  ): Promise<TestPortal> {
    const portal = new TestPortal(url)
    const server = createServer((request, response) => {
      void json(request).then((received) => {
        if (portal.mailStatus < 300) portal.mails.push(received as Mail)
        return response.writeHead(portal.mailStatus).end()
      })
    }).listen(0, '127.0.0.1')
    await once(server, 'listening')
    onTestFinished(() => server.close().closeAllConnections())
    const plugin = {
      title: 'Example APIs',
      url: 'https://developers.example.com/portal',
      plans: [
        'free',
        { name: 'plus', terms: 'Be kind.' },
        { name: 'business', access: 'approval' },
        { name: 'internal', access: 'hidden' },
      ],
      mail: {
        url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
        from: 'api@example.com',
        ...(mail as object),
      },
      ...options,
    }
    const spec = {
      hosts: [host ?? `${portal.name}.test`],
      routes: [
        { path: '/portal/' },
        ...('openid' in options ? [{ path: '/portal/openid', plugins: { oidc } }] : []),
      ],
      plugins: { portal: plugin },
    }
    const operations = [
      ...Object.entries(PLANS).map(([name, plan]) => ({
        op: 'put',
        kind: 'Plan',
        name,
        spec: plan,
      })),
      { op: 'put', kind: 'Api', name: portal.name, spec },
    ]
    const { status, text } = await call(url, 'POST /v1/transactions', { json: { operations } })
    if (status !== 200) throw new Error(text)
    return portal
  }

  /** Without `client`, each call comes from another address. */
  async visit(
    action: Action,
    client = `10.${++clients >> 16}.${(clients >> 8) & 255}.${clients & 255}`,
  ): Promise<Result> {
    const body = JSON.stringify({ api: this.name, client, action })
    const response = await fetch(`${this.url}/v1/gateways/gw/portal`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    })
    if (!response.ok) throw new Error(await response.text())
    return (await response.json()) as Result
  }

  requestCode(email: string, client?: string): Promise<Result> {
    return this.visit({ type: 'send-code', email, proof: randomUUID() }, client)
  }

  /** The ticket and the code in the link of the latest mail with a code. */
  lastCode(): { readonly ticket: string; readonly code: string } {
    const { text = '' } = this.mails.findLast((mail) => mail.text.includes('/confirm#')) ?? {}
    const [, ticket = '', code = ''] = /\/confirm#(.+)\.(\d{8})/.exec(text) ?? []
    return { ticket, code }
  }

  async logIn(email: string): Promise<TestDeveloper> {
    assert.partialDeepStrictEqual(await this.requestCode(email), { type: 'sent' })
    const result = await this.visit({ type: 'confirm', ...this.lastCode() })
    if (result.type !== 'account') throw new Error(JSON.stringify(result))
    return new TestDeveloper(this, result.session ?? '', result.account)
  }

  /** Logs in, and chooses a Plan. */
  async signUp(email: string, plan = 'free'): Promise<TestDeveloper> {
    const developer = await this.logIn(email)
    assert.partialDeepStrictEqual(await developer.choose(plan), { type: 'account' })
    return developer
  }

  /** The Consumers of this portal. */
  async consumers() {
    return (await call(this.url, `GET /v1/consumers?label=portal/api=${this.name}`)).body.items
  }

  /** The subjects of the mails other than codes. */
  notices(): readonly string[] {
    return this.mails
      .map(({ subject }) => subject)
      .filter((subject) => !subject.includes('your code'))
  }
}

type Without<T, Key extends string> = T extends unknown ? Omit<T, Key> : never

/** A visitor who is logged in. It remembers the latest account and the latest key that it was shown. */
export class TestDeveloper {
  readonly session: string
  account: Account
  secret = ''
  readonly #portal: TestPortal

  constructor(portal: TestPortal, session: string, account: Account) {
    this.#portal = portal
    this.session = session
    this.account = account
  }

  show(): Promise<Result> {
    return this.#note(this.#portal.visit({ type: 'show', session: this.session }))
  }

  change(
    action: Without<Extract<Action, { revision: number }>, 'session' | 'revision'>,
  ): Promise<Result> {
    return this.#note(
      this.#portal.visit({ ...action, session: this.session, revision: this.account.revision }),
    )
  }

  choose(
    plan: string,
    more: { readonly acceptsTerms?: boolean; readonly note?: string } = {},
  ): Promise<Result> {
    return this.change({ type: 'choose-plan', plan, acceptsTerms: false, note: '', ...more })
  }

  async #note(visiting: Promise<Result>): Promise<Result> {
    const result = await visiting
    if (result.type !== 'account') return result
    this.account = result.account
    this.secret = result.secret ?? this.secret
    return result
  }
}

/** Matches a refusal with this status. */
export function refusal(status: number, words = ''): object {
  return { type: 'refused', status, message: expect.stringContaining(words) }
}
