import type { WebhookSpec } from '../../../shared/definitions/webhook.ts'
import { Names } from '../parts/names.ts'
import type { ImportedDefinition } from '../source.ts'
import type { MadeApi } from './api.ts'
import type { Context } from './context.ts'
import type { Field } from './field.ts'

type EventName = WebhookSpec['events'][number]

const EVENTS = new Map<string, EventName>([
  ['AuthFailure', 'auth-failed'],
  ['KeyExpired', 'key-expired'],
  ['RatelimitExceeded', 'over-rate-limit'],
  ['QuotaExceeded', 'over-quota'],
  ['TriggerExceeded', 'quota'],
  ['HostDown', 'target-down'],
  ['HostUp', 'target-up'],
  ['BreakerTripped', 'breaker-open'],
  ['BreakerTriggered', 'breaker-open'],
  ['BreakerReset', 'breaker-closed'],
  ['CertificateExpiringSoon', 'certificate-expires'],
])

/** An event handler of either form of definitions. */
type Handler = {
  /** Where losses are reported. */
  readonly field: Field
  readonly event: string
  /** Empty: it is not a webhook. */
  readonly url: string
  /** It has headers, a method or a template that its receiver may rely on. */
  readonly isCustom: boolean
}

/** Turns the event handlers of definitions into Webhooks, one for each API and address. */
export function webhooksOf(
  fields: readonly Field[],
  made: readonly MadeApi[],
  { remarks }: Context,
): readonly ImportedDefinition[] {
  const names = new Names()
  return fields.flatMap((field) => {
    const id = field.at('api_id').text || field.at('x-tyk-api-gateway', 'info', 'id').text
    const apis = made.flatMap((api) => (api.id === id ? api.definition.name : []))
    const usable = handlersOf(field).flatMap(({ field: at, event, url, isCustom }) => {
      const name = EVENTS.get(event)
      if (
        name === undefined ||
        !/^https?:\/\//.test(url) ||
        url.includes('${') ||
        apis.length === 0
      ) {
        remarks.lost(at, `the handler of ${event} has no counterpart: see the kind Webhook`)
        return []
      }
      if (isCustom)
        remarks.changed(
          at,
          `${event} is posted in the format of Raftway, without its own headers or template`,
        )
      else remarks.note(`${at.place}: the receiver now gets events in the format of Raftway`)
      return { name, url }
    })
    return Array.from(
      Map.groupBy(usable, ({ url }) => url),
      ([url, same]) => {
        const spec: WebhookSpec = { url, events: [...new Set(same.map(({ name }) => name))], apis }
        return { kind: 'Webhook', name: names.take(apis[0] ?? '', 'events'), spec }
      },
    )
  })
}

function handlersOf(definition: Field): readonly Handler[] {
  const isCustom = (method: Field, headers: Field, template: Field): boolean =>
    !/^(post)?$/i.test(method.text) || !headers.isEmpty || !/^$|default_webhook/.test(template.text)
  const field = definition.at('event_handlers')
  const classic = field.at('events').members.flatMap(([event, list]) =>
    list.items.flatMap((each) => {
      const meta = each.at('handler_meta')
      if (meta.at('disabled').isOn) return []
      const url =
        each.at('handler_name').text === 'eh_web_hook_handler' ? meta.at('target_path').text : ''
      return {
        field,
        event,
        url,
        isCustom: isCustom(meta.at('method'), meta.at('header_map'), meta.at('template_path')),
      }
    }),
  )
  const others = definition
    .at('x-tyk-api-gateway', 'server', 'eventHandlers')
    .items.filter((each) => each.at('enabled').isOn)
    .map((each) => ({
      field: each,
      event: each.at('trigger').text,
      url: each.at('url').text,
      isCustom: isCustom(each.at('method'), each.at('headers'), each.at('bodyTemplate')),
    }))
  return [...classic, ...others]
}
