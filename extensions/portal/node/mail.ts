import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'node:net'
import type { ApiContext } from '#control-plane/api/context.ts'
import { resolveAuthorization } from '#control-plane/base/secret-values.ts'

import { backoffMs } from '#shared/base/backoff.ts'
import { describeError } from '#shared/base/errors.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { sendWebhook } from '#shared/net/webhook.ts'
import { formatSecretUrl } from '../manifest.ts'
import { TEMPLATES, VARIABLE, type TemplateName, type TemplateValues } from '../templates.ts'
import { findPortal, isOpen, type Portal } from './portals.ts'

/** A visitor waits this long for the mail server. nodemailer's own limits add up to twelve minutes. @limit Developer portal */
const MAIL_MS_MAX = 10_000
/** Connections of the leader to mail servers, for each team. @limit Developer portal */
const MAILS_IN_FLIGHT_MAX = 8
/** Notifications that wait for a mail server, in the leader's memory. @limit Developer portal */
const MAILS_WAITING_MAX = 5_000
/** The pauses between the attempts add up to about two hours. */
const ATTEMPTS_MAX = 20

export type Mail = {
  readonly portal: Portal
  readonly to: string
  readonly subject: string
  readonly text: string
}

/** `rejected`: the server refuses the recipient for good. `failed`: another attempt may succeed. */
export type Outcome = 'sent' | 'rejected' | 'failed'

/** Fills a template. */
export function renderMail<Name extends TemplateName>(
  portal: Portal,
  to: string,
  name: Name,
  values: TemplateValues<Name>,
): Mail {
  const { title, url = '', mail } = portal.options
  const all: Readonly<Record<string, string | number>> = { title, url, ...values }
  const fill = (part: 'subject' | 'text'): string =>
    (mail.templates?.[name]?.[part] ?? TEMPLATES[name][part])
      .replaceAll(VARIABLE, (_, variable: string) => String(all[variable]))
      .replaceAll(/\n{3,}/g, '\n\n')
      .trim()
  return { portal, to, subject: fill('subject'), text: `${fill('text')}\n` }
}

/** Sends the mail of all portals. */
export class Mailer {
  readonly counts: Record<Outcome, number> = { sent: 0, rejected: 0, failed: 0 }
  readonly #api: ApiContext
  readonly #guard: TargetGuard
  readonly #stop = new AbortController()
  /** By portal. Notifications are sent one at a time, so they cannot take the connections that codes need. */
  readonly #queues = new Map<string, { mail: Mail; attempts: number }[]>()
  /** By team. */
  readonly #inFlight = new Map<string, number>()

  constructor(api: ApiContext, guard: TargetGuard) {
    this.#api = api
    this.#guard = guard
  }

  close(): void {
    this.#stop.abort()
  }

  /** Tries once. Logs the cause of a failure, and never rejects. */
  async send(mail: Mail): Promise<Outcome> {
    let outcome: Outcome = 'sent'
    const { team } = mail.portal
    const count = (step: number) => this.#inFlight.set(team, (this.#inFlight.get(team) ?? 0) + step)
    try {
      if ((count(1).get(team) ?? 0) > MAILS_IN_FLIGHT_MAX)
        throw new Error(`${MAILS_IN_FLIGHT_MAX} mails are in flight (MAILS_IN_FLIGHT_MAX)`)
      await this.#deliver(mail)
    } catch (error) {
      const { command, responseCode = 0 } = Object(error) as {
        command?: string
        responseCode?: number
      }
      outcome = command === 'RCPT TO' && responseCode >= 500 ? 'rejected' : 'failed'
      this.#api.logger.warn(
        { portal: mail.portal.name, reason: describeError(error) },
        'a mail could not be sent',
      )
    }
    count(-1)
    this.counts[outcome]++
    return outcome
  }

  /** Sends a notification in the background, and retries it. It is lost if this node stops first. */
  queue(mail: Mail): void {
    const { id, name } = mail.portal
    const queue = this.#queues.get(id) ?? []
    if (queue.length >= MAILS_WAITING_MAX)
      return this.#api.logger.warn(
        { portal: name },
        'a mail is dropped: too many are waiting (MAILS_WAITING_MAX)',
      )
    queue.push({ mail, attempts: 0 })
    if (this.#queues.has(id)) return
    this.#queues.set(id, queue)
    void this.#drain(mail.portal) // It never rejects.
  }

  async #drain({ id, name }: Portal): Promise<void> {
    const queue = this.#queues.get(id) ?? []
    let failures = 0
    for (
      let next = queue.shift();
      next !== undefined && !this.#stop.signal.aborted;
      next = queue.shift()
    ) {
      // The operator may have corrected the mail server since.
      const portal = findPortal(this.#api.plane.state, name)
      if (portal?.id !== id) break
      failures = (await this.send({ ...next.mail, portal })) === 'failed' ? failures + 1 : 0
      if (failures === 0) continue
      if (++next.attempts < ATTEMPTS_MAX) queue.push(next)
      await sleep(backoffMs(failures - 1, 1_000, 600_000), undefined, {
        signal: this.#stop.signal,
      }).catch(() => {})
    }
    this.#queues.delete(id)
  }

  async #deliver({ portal, ...message }: Mail): Promise<void> {
    if (!isOpen(this.#api.plane.state, portal))
      throw new Error('the routes of the portal are closed: `raftway doctor` shows why')
    const { url, from, user, password, ca } = portal.options.mail
    if (url.startsWith('http'))
      return sendWebhook(this.#guard, () => ({
        url,
        authorization: null,
        body: { from, ...message },
      }))
    const secretUrl = formatSecretUrl(url)
    const server = new URL(secretUrl)
    const [host, port] = [server.hostname.replace(/^\[(.*)\]$/, '$1'), Number(server.port || 443)]
    const { plane, sealKeys } = this.#api
    const pass = resolveAuthorization(
      { authorization: password, url: secretUrl, team: portal.team },
      { state: plane.state, sealKeys },
    )
    const { createTransport } = await import('nodemailer')
    const signal = AbortSignal.any([this.#stop.signal, AbortSignal.timeout(MAIL_MS_MAX)])
    // Our own socket, so that the guard checks its address, and one deadline covers all steps.
    const socket = connect({ host, port, signal, ...this.#guard.dialOptions(host, port) })
    try {
      await once(
        socket.on('error', () => {}),
        'connect',
      )
      const transport = createTransport({
        connection: socket,
        host,
        port,
        secure: url.startsWith('smtps:'),
        ...(user !== undefined && pass !== null && { requireTLS: true, auth: { user, pass } }),
        ...(ca !== undefined && { tls: { ca } }),
      })
      const to = { name: '', address: message.to }
      await transport.sendMail({
        ...message,
        from,
        to,
        headers: { 'Auto-Submitted': 'auto-generated' },
      })
    } finally {
      socket.destroy()
    }
  }
}
