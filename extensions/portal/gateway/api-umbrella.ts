// `POST api-umbrella/v1/users`, for sign-up pages that were made for API Umbrella. They may be on any site, and send no cookie.
import { reply, type Reply } from 'raftway/plugin'
import { tryParseJson } from '#shared/text/json.ts'
import { readForm, type Form } from './forms.ts'
import { callLeader, toRefusal } from './leader.ts'
import { NO_STORE, notFound, SAFETY_HEADERS, type Handler, type Visit } from './page.ts'

const HEADERS = { 'Access-Control-Allow-Origin': '*', ...NO_STORE, ...SAFETY_HEADERS }
/** The script of API Umbrella sends a key, which is not needed here. */
const PREFLIGHT = reply({
  status: 204,
  headers: {
    ...HEADERS,
    'Access-Control-Allow-Methods': 'POST',
    'Access-Control-Allow-Headers': 'Content-Type, X-Api-Key',
    'Access-Control-Max-Age': '600',
  },
})

/** The fields of a user, with their maximum lengths. */
const FIELDS = {
  email: 255,
  first_name: 80,
  last_name: 80,
  website: 255,
  use_description: 2_000,
  registration_source: 255,
}

const PAUSED =
  'Sign-ups are paused for today. If this address has an account, we have sent it a link to log in.'

/** Responds to the CORS preflight of the form. */
export const allowSignUp: Handler = (visit) =>
  visit.options.apiUmbrella === undefined ? notFound(visit) : PREFLIGHT

/** Sends a link that leads to the key. Responds as API Umbrella does with `verify_email`, so never with the key. */
export const signUp: Handler = async (visit) => {
  if (visit.options.apiUmbrella === undefined) return notFound(visit)
  const form = parseParameters(visit)
  const field = (name: string): string => form(`user[${name}]`)
  const faults = Object.entries(FIELDS)
    .filter(([name, max]) => field(name).length > max)
    .map(([name, max]) => buildFault(name, `is too long (maximum is ${max} characters)`))
  if (field('email') === '') faults.push(buildFault('email', 'Provide your email address.'))
  if (!['true', '1'].includes(field('terms_and_conditions')))
    faults.push(
      buildFault('terms_and_conditions', 'Check the box to agree to the terms and conditions.'),
    )
  if (faults.length > 0) return json(422, { errors: faults })

  const details = {
    firstName: field('first_name'),
    lastName: field('last_name'),
    website: field('website'),
    note: field('use_description'),
    source: field('registration_source') || 'api',
  }
  const result = await callLeader(visit, { type: 'send-form', email: field('email'), details })
  if (result.type !== 'sent') return errorReply(toRefusal(result))
  if (result.isPaused) return errorReply({ status: 429, message: PAUSED })
  const user = Object.fromEntries(Object.keys(FIELDS).map((name) => [name, field(name) || null]))
  // The script shows `options.contact_url` as a link.
  const options = {
    verify_email: true,
    contact_url: form('options[contact_url]') || visit.options.url,
  }
  return json(201, { user: { ...user, registration_source: details.source }, options })
}

/** Reads `user[email]` from a form, or from the JSON `{user: {email}}`. */
function parseParameters(visit: Visit): Form {
  const { exchange, outgoing } = visit.context
  if (!/^application\/json\b/i.test(exchange.header('content-type') ?? '')) return readForm(visit)
  const body = tryParseJson(outgoing.body?.toString() ?? '')
  return (name) => {
    const [group = '', member = ''] = name.split(/[[\]]/)
    const value: unknown = Object(Object(body)[group])[member]
    return ['string', 'number', 'boolean'].includes(typeof value) ? String(value) : ''
  }
}

function buildFault(field: string, message: string): object {
  const label = field.replaceAll('_', ' ').replace(/^./, (first) => first.toUpperCase())
  return { code: 'INVALID_INPUT', field, message, full_message: `${label}: ${message}` }
}

function errorReply({
  status,
  message,
}: {
  readonly status: number
  readonly message: string
}): Reply {
  if (status === 422) return json(status, { errors: [buildFault('email', message)] })
  const code = status === 429 ? 'OVER_RATE_LIMIT' : 'INTERNAL_SERVER_ERROR'
  return json(status, { error: { code, message } })
}

function json(status: number, body: object): Reply {
  return reply({
    status,
    headers: { 'Content-Type': 'application/json', ...HEADERS },
    body: JSON.stringify(body),
  })
}
