import type { IncomingMessage, ServerResponse } from 'node:http'
import { json } from 'node:stream/consumers'
import { z } from 'zod'
import type { DemoContext, DemoPart } from '#cli/dev/demo-parts.ts'
import { inert } from './inert.ts'
import type { PortalOptions } from './options.ts'
import type { PublicationSpec } from './publication.ts'

const MAILS_KEPT_MAX = 50
const MAIL_BYTES_MAX = 1024 * 1024

const mailSchema = z.object({ to: z.string(), subject: z.string(), text: z.string() })

const CITY = {
  name: 'city',
  in: 'path',
  required: true,
  description: 'The name of a city, in lower case.',
  schema: { type: 'string' },
  example: 'lisbon',
}
const RESPONSES = {
  200: {
    description: 'The sample target echoes the request.',
    content: {
      'application/json': {
        schema: {
          type: 'object',
          properties: { path: { type: 'string', examples: ['/weather/current/lisbon'] } },
        },
      },
    },
  },
  401: { description: 'The key is missing or invalid.' },
  429: { description: 'The daily quota of your plan is used up.' },
}

const DOCUMENT = {
  openapi: '3.1.0',
  info: {
    title: 'Weather',
    version: '1.0.0',
    description:
      'Sign up to get a key. Then enter it under **Authentication**, and choose **Test Request** at an operation.',
  },
  paths: {
    '/current/{city}': {
      get: { summary: 'Get the current weather', parameters: [CITY], responses: RESPONSES },
    },
    '/forecast/{city}': {
      get: {
        summary: 'Get the forecast',
        parameters: [
          CITY,
          {
            name: 'days',
            in: 'query',
            schema: { type: 'integer', minimum: 1, maximum: 14, default: 3 },
          },
        ],
        responses: RESPONSES,
      },
    },
  },
}

/** A portal for `raftway dev --demo`. Its mail is printed, and listed on a page of the sample target. */
export function startDemo(context: DemoContext): DemoPart {
  const inboxUrl = `${context.ownUrl}/mail`
  let mails: readonly string[] = []
  const receive = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const isBounded = Number(request.headers['content-length']) <= MAIL_BYTES_MAX
    const mail = mailSchema.safeParse(isBounded && (await json(request).catch(() => null))).data
    response.writeHead(mail === undefined ? 400 : 204).end()
    if (mail === undefined) return
    const lines = [`Mail to ${mail.to}: ${mail.subject}`, ...mail.text.trim().split('\n')]
    const shown = lines.map(inert).join('\n  | ')
    mails = [shown, ...mails].slice(0, MAILS_KEPT_MAX)
    context.log(shown)
  }
  return {
    message: 'Add the developer portal',
    definitions: buildDefinitions(context, inboxUrl),
    hint: `The developer portal is at ${context.gatewayUrl}/portal/ and its mail is shown here, and at ${inboxUrl}`,
    serve(request, response) {
      // It never rejects.
      if (request.method === 'POST') {
        void receive(request, response)
        return
      }
      const headers = {
        'content-type': 'text/plain; charset=utf-8',
        'x-content-type-options': 'nosniff',
      }
      response.writeHead(200, headers).end(`${mails.join('\n\n') || 'No mail yet.'}\n`)
    },
  }
}

/** The APIs have no hosts, so that a browser can call them at the address of the gateway. */
function buildDefinitions(
  { gatewayUrl, targetUrl }: DemoContext,
  inboxUrl: string,
): DemoPart['definitions'] {
  const portal: PortalOptions = {
    title: 'Example APIs',
    url: `${gatewayUrl}/portal/`,
    plans: [
      {
        name: 'starter',
        title: 'Starter',
        description: 'For trying the API.',
        terms: 'This is a demo. Do not plan a trip by its forecasts.',
      },
      {
        name: 'partner',
        title: 'Partner',
        description: 'For applications in production.',
        access: 'approval',
      },
    ],
    mail: { url: inboxUrl, from: 'Example APIs <api@demo.example.com>' },
  }
  const publication: PublicationSpec = {
    api: 'weather',
    title: 'Weather',
    summary: 'Current conditions and forecasts for cities.',
    url: `${gatewayUrl}/weather`,
    openapi: JSON.stringify(DOCUMENT),
  }
  const plan = (name: string, description: string, limit: number, perSecond: number) => {
    const quotas = [{ name: 'daily', limit, period: 'day' }]
    const limits = [{ name: 'burst', limit: perSecond, window: '1s' }]
    const spec = { description, access: [{ api: 'weather' }], quotas, limits }
    return { kind: 'Plan', name, spec }
  }
  return [
    plan('starter', 'For trying the API', 20, 50),
    plan('partner', 'For applications in production', 100_000, 500),
    { kind: 'Upstream', name: 'weather', spec: { targets: [{ url: targetUrl }] } },
    {
      kind: 'Api',
      name: 'weather',
      spec: { routes: [{ path: '/weather/' }], upstream: 'weather', plugins: { 'key-auth': {} } },
    },
    { kind: 'Publication', name: 'weather', spec: publication },
    { kind: 'Api', name: 'portal', spec: { routes: [{ path: '/portal/' }], plugins: { portal } } },
  ]
}
