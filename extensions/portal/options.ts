import { z } from 'zod'
import {
  labelsSchema,
  nameSchema,
  remoteUrlSchema,
  secretNameSchema,
} from '#shared/schemas/common.ts'
import { URL_CHARS_MAX } from '#shared/base/bounds.ts'
import { clientTlsSchema } from '#shared/definitions/upstreams/upstream-tls.ts'
import { secondsSchema } from '#shared/schemas/duration-schema.ts'
import {
  COLOR_DEFAULTS,
  contrastRatio,
  KEY_DEFAULTS,
  LIMIT_DEFAULTS,
  listOffers,
} from './settings.ts'
import { TEMPLATES, VARIABLE, type TemplateName } from './templates.ts'

/** Plans that one portal can list. @limit Developer portal */
const PORTAL_PLANS_MAX = 20
/** Markdown pages of one portal. @limit Developer portal */
const PORTAL_PAGES_MAX = 20
/** Characters of the terms of a Plan, a page, a logo or a mail template. @limit Developer portal */
const PORTAL_TEXT_CHARS_MAX = 100_000

const lineSchema = z
  .string()
  .min(1)
  .max(200)
  .refine((text) => !/\p{Cc}/u.test(text), 'must be one line')
const textSchema = z.string().min(1).max(PORTAL_TEXT_CHARS_MAX)

const COLOR = /^#[\da-fA-F]{6}$/
const colorSchema = z.string().regex(COLOR, 'must be a color such as "#1f56c9", in quotes')

/** The options for the appearance of a portal. */
const look = {
  logo: textSchema
    .regex(
      /^(data:image\/[\w+.-]+[;,]|\/(?![/\\])\S+$)/,
      'must be a data:image/ URL, or a path on the host of the portal',
    )
    .optional()
    .describe(
      'A `data:image/` URL, or a path on the same host. Pages load nothing from other hosts.',
    ),
  colors: z
    .strictObject({
      accent: colorSchema
        .refine(
          // Links also appear on the shaded background of notices.
          (color) => !COLOR.test(color) || contrastRatio(color, '#f4f6f9') >= 4.5,
          'is too light to read as text (WCAG requires a contrast of 4.5): choose a darker color, and use this one for `header`',
        )
        .optional()
        .describe(
          `Of links and buttons. The dark theme uses a lighter shade of it. Default \`${COLOR_DEFAULTS.accent}\`.`,
        ),
      header: colorSchema
        .optional()
        .describe(
          'Of the top bar, whose text is black or white to match. Default: the background of the page.',
        ),
    })
    .optional()
    .describe('The colors of the pages.'),
  pages: z
    .array(
      z.strictObject({
        name: nameSchema.describe('The page is served at `pages/NAME`.'),
        title: lineSchema.describe('Its heading, and its entry in the navigation.'),
        text: textSchema.describe('Markdown. HTML in it is shown as text.'),
      }),
    )
    .max(PORTAL_PAGES_MAX)
    .refine(
      (pages) => new Set(pages.map(({ name }) => name)).size === pages.length,
      'lists a name twice',
    )
    .optional()
    .describe('Your own pages, such as a guide or a privacy notice.'),
}

const planSchema = z.strictObject({
  name: nameSchema.describe('Name of a Plan.'),
  title: lineSchema.optional().describe('Shown to developers. Default: the name.'),
  description: textSchema
    .optional()
    .describe('Markdown that tells developers what the Plan includes.'),
  access: z
    .enum(['open', 'approval', 'hidden'])
    .optional()
    .describe(
      '`open` (default): anyone may choose it. `approval`: an operator must approve each request. `hidden`: only operators assign it.',
    ),
  terms: textSchema.optional().describe('Markdown that developers must accept.'),
})

function templateSchema(name: TemplateName) {
  const known = ['title', 'url', ...TEMPLATES[name].variables]
  const listed = known.map((each) => `{{${each}}}`).join(', ')
  const isKnown = (text: string): boolean =>
    text.matchAll(VARIABLE).every(([, each = '']) => known.includes(each))
  const text = textSchema
    .refine(isKnown, `may use only ${listed}`)
    .refine((each) => name !== 'code' || /\{\{\s*code\s*\}\}/.test(each), 'must contain {{code}}')
  return z
    .strictObject({
      subject: lineSchema.refine(isKnown, `may use only ${listed}`).optional(),
      text: text.optional().describe('Plain text.'),
    })
    .optional()
    .describe(`Variables: ${known.map((each) => `\`${each}\``).join(', ')}.`)
}

const mailSchema = z
  .strictObject({
    url: z
      .string()
      .max(URL_CHARS_MAX)
      .refine(
        (url) =>
          /^(smtps?:\/\/[^/@?#]+\/?|https?:\/\/[^/@]+(\/.*)?)$/.test(url) &&
          URL.canParse(url) &&
          // The parser checks the host only for schemes that it knows.
          URL.canParse(url.replace(/^smtp/, 'http')),
        'must be smtp://HOST:PORT, smtps://HOST:PORT or an http URL, without credentials',
      )
      .describe(
        'The mail server, which the nodes connect to: `smtp://` (STARTTLS, default port 587) or `smtps://` (465). An http URL gets each mail as JSON instead.',
      ),
    from: lineSchema
      .regex(
        /^(?:[^<>@]*<[^\s<>@]+@[^\s<>@]+>|[^\s<>@]+@[^\s<>@]+)$/,
        'must be an address such as "Example <api@example.com>"',
      )
      .describe('The sender.'),
    user: lineSchema.optional().describe('The user at the mail server.'),
    password: secretNameSchema.optional().describe('Its password. It is sent only over TLS.'),
    ca: clientTlsSchema.shape.ca.describe(
      'Authorities that may sign the certificate of the mail server, as PEM. Default: those of the system.',
    ),
    templates: z
      .strictObject({
        code: templateSchema('code'),
        welcome: templateSchema('welcome'),
        approved: templateSchema('approved'),
        rejected: templateSchema('rejected'),
        keyExpiring: templateSchema('keyExpiring'),
        quota: templateSchema('quota'),
      })
      .optional()
      .describe('Replaces the texts of mails.'),
  })
  .refine(
    ({ user, password }) => (user === undefined) === (password === undefined),
    'needs both `user` and `password`, or neither',
  )
  .refine(
    ({ url, password, ca }) => url.startsWith('smtp') || (password ?? ca) === undefined,
    '`user`, `password` and `ca` need an smtp URL',
  )

function limitSchema(name: keyof typeof LIMIT_DEFAULTS, meaning: string) {
  return z
    .int()
    .min(0)
    .max(100_000)
    .optional()
    .describe(`${meaning} Default ${LIMIT_DEFAULTS[name]}.`)
}

/** The options of the plugin. */
export const schema = z
  .strictObject({
    title: lineSchema.describe('Shown on every page, and in mails.'),
    url: remoteUrlSchema
      .refine((url) => !/[?#]/.test(url), 'must not have a query, because links are appended to it')
      .optional()
      .describe(
        'The public address of the portal, for links in mails. Omitted: mails contain no links.',
      ),
    ...look,
    plans: z
      .array(z.union([nameSchema, planSchema]))
      .min(1)
      .max(PORTAL_PLANS_MAX)
      .refine(
        (plans) => new Set(listOffers({ plans }).map(({ name }) => name)).size === plans.length,
        'lists a Plan twice',
      )
      .describe(
        'The Plans of the portal. A name alone is an open Plan. Each Plan that is not hidden must have an `access` list in its own definition.',
      ),
    catalog: z
      .strictObject({
        labels: labelsSchema.describe('Only Publications with all of these labels.'),
      })
      .optional()
      .describe(
        'Selects the Publications that the portal shows. Default: all of its team, and for `default` those of all teams.',
      ),
    mail: mailSchema.describe('How the leader sends mail.'),
    openid: z
      .strictObject({
        title: lineSchema.describe('The name of the provider on the login page.'),
        trustEmail: z
          .boolean()
          .optional()
          .describe(
            'Accept the claim `email` without `email_verified`. Only for a provider whose users cannot choose their address.',
          ),
      })
      .optional()
      .describe(
        'Offers a login with OpenID. The route `openid` below the portal must have the plugin `oidc`.',
      ),
    keys: z
      .strictObject({
        max: z
          .int()
          .min(1)
          .max(20)
          .optional()
          .describe(`Valid keys per developer. Default ${KEY_DEFAULTS.max}.`),
        lifetime: secondsSchema(86_400, 3_650 * 86_400)
          .optional()
          .describe('Omitted: keys never expire.'),
        gracePeriod: secondsSchema(0, 24 * 90 * 3_600)
          .optional()
          .describe(`How long a rotated key stays valid. Default ${KEY_DEFAULTS.gracePeriod}.`),
      })
      .optional()
      .describe('The keys that developers create.'),
    limits: z
      .strictObject({
        codesPerClientHour: limitSchema(
          'codesPerClientHour',
          'Codes that one IPv4 address or IPv6 /56 network may request.',
        ),
        codesPerMailboxHour: limitSchema(
          'codesPerMailboxHour',
          'Codes for one mailbox. Per day, it gets four times as many.',
        ),
        codesPerDomainDay: limitSchema(
          'codesPerDomainDay',
          'After this many codes for one domain, only its existing accounts get codes.',
        ),
        codesPerDay: limitSchema(
          'codesPerDay',
          'After this many codes, only existing accounts get codes.',
        ),
        signUpsPerDay: limitSchema('signUpsPerDay', 'New accounts. 0 closes the sign-up.'),
        changesPerAccountDay: limitSchema(
          'changesPerAccountDay',
          'Changes by one developer. Revoking a key is always possible.',
        ),
      })
      .optional()
      .describe('Limits against abuse, for all gateways together.'),
    apiUmbrella: z
      .strictObject({ plan: nameSchema.describe('One of `plans`, which these developers get.') })
      .optional()
      .describe(
        'Accepts the sign-up form of API Umbrella at `api-umbrella/v1/users`. Needs `url`.',
      ),
  })
  .superRefine(({ apiUmbrella, plans, url }, context) => {
    if (apiUmbrella === undefined) return
    const refuse = (path: string[], message: string): void =>
      context.addIssue({ code: 'custom', path, message })
    if (url === undefined)
      refuse(['url'], 'is required with apiUmbrella, because its developers confirm with a link')
    if (
      !listOffers({ plans }).some(
        ({ name, access }) => name === apiUmbrella.plan && access !== 'hidden',
      )
    )
      refuse(['apiUmbrella', 'plan'], 'must be one of `plans`, and not hidden')
  })

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  title: 'Example APIs',
  plans: ['free', { name: 'business', access: 'approval' }],
  mail: { url: 'smtp://mail.example.com', from: 'Example <api@example.com>' },
}

export type PortalOptions = z.infer<typeof schema>
