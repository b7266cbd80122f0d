import { readCurrency } from '#control-plane/api/caller-info.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import { makeKey } from '#control-plane/api/definitions/consumer-credentials.ts'

import { quotaUsage } from '#control-plane/fleet/consumer-usage.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { toSeconds } from '#shared/text/duration.ts'
import { isUsableBy, teamOf } from '#shared/definitions/ownership.ts'
import type { Action, Result, Usage } from '../contracts.ts'
import { listOffers, resolveLimits, PROOF_SECONDS } from '../settings.ts'
import { WindowCounts } from '../window-counts.ts'
import {
  toAccount,
  emailOf,
  METADATA,
  newDeveloper,
  findOffer,
  stripAccount,
  withAddress,
  withChoice,
  withKeyChange,
  withMetadata,
  withoutPortalGroups,
  withPortalGroups,
  type Developer,
} from './account.ts'
import { Codes } from './codes.ts'
import { IdTokens } from './id-tokens.ts'
import { renderMail, type Mailer } from './mail.ts'
import { readMailbox, type Mailbox } from './mailbox.ts'
import { isDeveloper, isOpen, Refusal, SITE_LABEL, type Consumer, type Portal } from './portals.ts'
import { findAccountName, findDeveloperPortal } from './renames.ts'
import { Sessions } from './sessions.ts'
import { readTraffic } from './traffic.ts'
import { buildEdit, writeAsPortal } from './writes.ts'

const DAY_MS = 86_400_000
const TRAFFIC_DAYS = 30
/** Each view queries all nodes. Beyond this, an account is shown without its traffic. @limit Developer portal */
const TRAFFIC_VIEWS_PER_MINUTE_MAX = 20

/** Reasons that the history shows. */
const MESSAGES = {
  'create-key': 'new key',
  'rotate-key': 'key rotated',
  'replace-key': 'lost key replaced',
  'revoke-key': 'key revoked',
} as const

/** A visitor whose address is verified. `consumer` is null until they have chosen a Plan. */
type Visitor = {
  readonly portal: Portal
  readonly client: string
  readonly mailbox: Mailbox
  readonly name: string
  readonly consumer: Consumer | null
}

type AccountResult = Extract<Result, { type: 'account' }>
type Change = Extract<Action, { revision: number }>

/** Carries out what visitors ask for, on the leader. It alone decides which Consumer a gateway can change, and how. */
export class Visits {
  /** New accounts, by portal. */
  readonly signUps = new WindowCounts(DAY_MS)
  readonly #api: ApiContext
  readonly #mailer: Mailer
  /** By portal. */
  readonly #codes = new Map<string, Codes>()
  readonly #proofs = new WindowCounts(2_000 * PROOF_SECONDS)
  readonly #idTokens: IdTokens
  readonly #sessions: Sessions
  readonly #changes = new WindowCounts(DAY_MS)
  readonly #views = new WindowCounts(60_000)

  constructor(api: ApiContext, mailer: Mailer, guard: TargetGuard) {
    this.#api = api
    this.#mailer = mailer
    this.#idTokens = new IdTokens(api, guard)
    this.#sessions = new Sessions(api)
  }

  /** Rejects with a Refusal, or as `ControlPlane.node.write`. */
  async handle(portal: Portal, client: string, action: Action): Promise<Result> {
    if (!isOpen(this.#api.plane.state, portal))
      throw new Refusal(503, 'This portal is not available. Contact its operators.')
    if (action.type === 'send-code' || action.type === 'send-form')
      return this.#sendCode(portal, client, action)
    if (action.type === 'confirm' || action.type === 'openid')
      return this.#logIn(portal, client, action)
    const session = await this.#sessions.read(portal, action.session)
    if (action.type !== 'log-out') {
      const visitor = await this.#identifyVisitor(portal, client, session.mailbox)
      if (action.type === 'show')
        return { ...this.#show(visitor), usage: await this.#readUsage(visitor) }
      this.#admit(visitor, action)
      if (action.type !== 'delete-account') return this.#change(visitor, action)
      await this.#delete(visitor)
    }
    this.#sessions.end(portal, session)
    return { type: 'ended' }
  }

  #codesOf({ id }: Portal): Codes {
    const now = (): number => this.#api.clock.monotonic()
    return getOrCreate(this.#codes, id, () => new Codes(this.#mailer, this.#proofs, now))
  }

  async #sendCode(
    portal: Portal,
    client: string,
    action: Extract<Action, { type: `send-${string}` }>,
  ): Promise<Result> {
    if (action.type === 'send-form' && portal.options.apiUmbrella === undefined)
      throw new Refusal(404, 'This portal does not accept this form.')
    const typed = parseMailbox(action.email)
    const { state } = this.#api.plane
    const consumer = state.get('Consumer', await findAccountName(state, portal, typed))
    // At some providers, another spelling is another person. Only the address of the account may log in to it.
    const known =
      isDeveloper(consumer) && teamOf(consumer) === portal.team
        ? readMailbox(emailOf(consumer))
        : null
    const request =
      action.type === 'send-code'
        ? { proof: action.proof, form: null }
        : { proof: null, form: action.details }
    const mailbox = known?.id === typed.id ? known : typed
    return {
      type: 'sent',
      ...(await this.#codesOf(portal).send(portal, {
        ...request,
        client,
        mailbox,
        hasAccount: known !== null,
      })),
    }
  }

  async #logIn(
    portal: Portal,
    client: string,
    action: Extract<Action, { type: 'confirm' | 'openid' }>,
  ): Promise<Result> {
    const { apiUmbrella } = portal.options
    const { mailbox, form } =
      action.type === 'openid'
        ? { mailbox: await this.#idTokens.redeem(portal, action.idToken), form: null }
        : this.#codesOf(portal).redeem(action.ticket, action.code)
    const visitor = await this.#identifyVisitor(portal, client, mailbox)
    const session = await this.#sessions.begin(portal, mailbox)
    // Anyone can send the form for any address, so it never changes an existing account.
    if (form === null || apiUmbrella === undefined || visitor.consumer !== null)
      return { ...this.#show(visitor), session }
    return { ...(await this.#choose(visitor, apiUmbrella.plan, form)), session }
  }

  async #identifyVisitor(portal: Portal, client: string, mailbox: Mailbox): Promise<Visitor> {
    const { plane, bounds, clock } = this.#api
    await plane.node.readBarrier(bounds.catchUpMs)
    const name = await findAccountName(plane.state, portal, mailbox)
    const stored = plane.state.get('Consumer', name)
    if (stored === undefined) return { portal, client, mailbox, name, consumer: null }
    if (!isDeveloper(stored) || findDeveloperPortal(plane.state, stored)?.id !== portal.id)
      throw new Refusal(403, 'The operators of this portal manage your account. Contact them.')
    const consumer = withAddress(withoutPortalGroups(portal, stored), mailbox.address, clock.now())
    if (emailOf(consumer) !== mailbox.address)
      throw new Refusal(
        401,
        'This mailbox has an account with another spelling of its address. Log in with a code.',
      )
    return { portal, client, mailbox, name, consumer }
  }

  #admit({ portal, name, consumer }: Visitor, { type, revision }: Change): void {
    if (revision !== (consumer?.revision ?? 0)) throw outdated()
    if (type === 'revoke-key') return
    // Deleting a suspended account would lift the suspension.
    if (consumer !== null && toAccount(portal, consumer, this.#api.clock.now()).isSuspended)
      throw new Refusal(403, 'Your account is suspended. Contact the operators of this portal.')
    if (
      this.#changes.get(name, this.#api.clock.monotonic()) >=
      resolveLimits(portal.options).changesPerAccountDay
    )
      throw new Refusal(429, 'You have made too many changes today. Try again tomorrow.')
  }

  async #change(
    visitor: Visitor,
    action: Exclude<Change, { type: 'delete-account' }>,
  ): Promise<AccountResult> {
    const { portal, consumer } = visitor
    if (action.type === 'choose-plan') {
      if (findOffer(portal, action.plan).terms !== undefined && !action.acceptsTerms)
        throw new Refusal(400, 'Accept the terms of the plan to continue.')
      return this.#choose(visitor, action.plan, { [METADATA.note]: action.note })
    }
    const { type, key: name } = action
    const plans = consumer?.spec.plans ?? []
    const hasEnded = plans.length > 0 && plans.every((plan) => this.#isMissing(portal, plan))
    if (consumer === null || (hasEnded && type !== 'revoke-key'))
      throw new Refusal(403, 'You need a plan before you can create a key.')
    const { key, secret, nowMs } = this.#newKey(portal)
    const shown = await this.#put(
      visitor,
      withKeyChange(portal, consumer, { type, name, key, nowMs }),
      MESSAGES[type],
    )
    return type === 'revoke-key' ? shown : { ...shown, secret }
  }

  /** The account, its Plan and its first key are one write. */
  async #choose(
    visitor: Visitor,
    plan: string,
    metadata: Readonly<Record<string, string>>,
  ): Promise<AccountResult> {
    const { portal, mailbox, consumer } = visitor
    const offer = findOffer(portal, plan)
    const stored = this.#api.plane.state.get('Plan', plan)
    if (
      stored?.kind !== 'Plan' ||
      stored.spec.access === undefined ||
      this.#isMissing(portal, plan)
    )
      throw new Refusal(
        503,
        'This plan is not available yet. Contact the operators of this portal.',
      )
    const { key, secret, nowMs } = this.#newKey(portal)
    const before = consumer ?? newDeveloper(portal, mailbox.address, nowMs)
    if (!this.#mayChoosePlan(portal, before))
      throw new Refusal(403, 'An operator has assigned your plan. Contact them to change it.')
    const chosen = withMetadata(withChoice(before, offer, nowMs), metadata)
    const isFirst =
      offer.access === 'open' && !before.spec.plans?.length && before.spec.credentials === undefined
    const next = isFirst
      ? withKeyChange(portal, chosen, { type: 'create-key', name: '', key, nowMs })
      : chosen
    const message = `${consumer === null ? 'sign-up, ' : ''}${offer.access === 'open' ? 'chose' : 'requested'} the Plan ${plan}`
    const shown = await (consumer === null
      ? this.#create(visitor, next, message)
      : this.#put(visitor, next, message))
    if (!isFirst) return shown
    this.#mailer.queue(
      renderMail(portal, mailbox.address, 'welcome', { plan: offer.title ?? plan }),
    )
    return { ...shown, secret }
  }

  async #create(visitor: Visitor, next: Developer, message: string): Promise<AccountResult> {
    const { id, options } = visitor.portal
    const nowMs = this.#api.clock.monotonic()
    try {
      if (this.signUps.add(id, nowMs) <= resolveLimits(options).signUpsPerDay)
        return await this.#put(visitor, next, message)
      throw new Refusal(429, 'This portal accepts no more sign-ups today. Try again tomorrow.')
    } catch (error) {
      this.signUps.add(id, nowMs, -1)
      throw error
    }
  }

  async #put(visitor: Visitor, next: Developer, message: string): Promise<AccountResult> {
    const { portal, client, name, consumer } = visitor
    const action = buildEdit(name, 'portal', (current) => {
      if (current?.revision !== consumer?.revision)
        throw new RaftwayError('REVISION_CONFLICT', 'The Consumer has changed.')
      return withPortalGroups(portal, {
        ...next,
        team: portal.team,
        labels: { ...next.labels, [SITE_LABEL]: portal.site },
      })
    })
    await writeAsPortal(this.#api, portal, { action, message, client }).catch(asRefusal)
    this.#changes.add(name, this.#api.clock.monotonic())
    const written = this.#api.plane.state.get('Consumer', name)
    return this.#show({ ...visitor, consumer: isDeveloper(written) ? written : null })
  }

  async #delete(visitor: Visitor): Promise<void> {
    const { portal, client, name, consumer } = visitor
    if (consumer === null) return
    const remains = stripAccount(portal, consumer, this.#api.clock.now())
    if (remains !== null) {
      await this.#put(visitor, remains, 'account deleted, restrictions kept')
      return
    }
    const operations = [
      { op: 'delete', kind: 'Consumer', name, ifRevision: consumer.revision },
    ] as const
    await writeAsPortal(this.#api, portal, {
      action: { type: 'operations', operations },
      message: 'account deleted',
      client,
    }).catch(asRefusal)
    this.#changes.add(name, this.#api.clock.monotonic())
  }

  #newKey({ options }: Portal) {
    const nowMs = this.#api.clock.now()
    const ttlSeconds = toSeconds(options.keys?.lifetime)
    return { ...makeKey(ttlSeconds === undefined ? {} : { ttlSeconds }, nowMs), nowMs }
  }

  #show({ portal, mailbox, name, consumer }: Visitor): AccountResult {
    const nowMs = this.#api.clock.now()
    const developer = consumer ?? newDeveloper(portal, mailbox.address, nowMs)
    const account = toAccount(portal, developer, nowMs)
    const offered = listOffers(portal.options).filter(({ access }) => access !== 'hidden')
    const named = [account.plans, account.pending ?? [], offered.map((each) => each.name)].flat()
    const missingPlans = [...new Set(named)].filter((plan) => this.#isMissing(portal, plan))
    const mayChoosePlan = this.#mayChoosePlan(portal, developer)
    return { type: 'account', account: { clientId: name, ...account, missingPlans, mayChoosePlan } }
  }

  /** A deleted Plan does not bind its developers, even if an operator has assigned it. */
  #mayChoosePlan(portal: Portal, { spec }: Developer): boolean {
    const plans = (spec.plans ?? []).filter((plan) => !this.#isMissing(portal, plan))
    return toAccount(portal, { spec: { ...spec, plans } }, this.#api.clock.now()).mayChoosePlan
  }

  #isMissing({ team }: Portal, name: string): boolean {
    const plan = this.#api.plane.state.get('Plan', name)
    return plan === undefined || !isUsableBy(plan, team)
  }

  async #readUsage({ name, consumer }: Visitor): Promise<Usage> {
    if (consumer === null) return { quotas: [], traffic: null }
    const { clock, plane } = this.#api
    // The count of a shared quota includes the requests of others.
    const quotas = quotaUsage(plane, consumer).flatMap(({ name: quota, limit, count, usage }) =>
      usage
        .filter(({ group }) => group === undefined)
        .map(({ key = null, used, endsAt }) => ({
          name: quota,
          key,
          ...(count === 'cost' && { currency: readCurrency(plane) }),
          limit,
          used,
          endsAt,
        })),
    )
    const createdMs = Date.parse(consumer.spec.metadata?.[METADATA.createdAt] ?? '') || 0
    const fromMs = Math.max(createdMs, clock.now() - TRAFFIC_DAYS * DAY_MS)
    const isDue = this.#views.add(name, clock.monotonic()) <= TRAFFIC_VIEWS_PER_MINUTE_MAX
    // The rest of the account is useful without the traffic.
    const traffic = isDue ? await readTraffic(this.#api, name, fromMs).catch(() => null) : null
    return { quotas, traffic }
  }
}

function parseMailbox(email: string): Mailbox {
  const mailbox = readMailbox(email)
  if (mailbox === null) throw new Refusal(422, 'Enter one email address, such as name@example.com.')
  return mailbox
}

function outdated(): Refusal {
  return new Refusal(
    409,
    'Your account has changed since this page was loaded, so nothing was done. Check it, and try again.',
  )
}

function asRefusal(error: unknown): never {
  throw isRaftwayError(error, 'REVISION_CONFLICT') ? outdated() : error
}
