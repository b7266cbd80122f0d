import type { Control } from './compact-form.tsx'
import { check, duration, lines, methods, rows, text } from './controls.tsx'
import { headerRules } from './header-rules.tsx'
import { LIMITS, QUOTAS } from './limits.tsx'

type PluginForm = {
  readonly controls: readonly Control[]
  /** The options of a newly added plugin. */
  readonly initial: object
}

const ENFORCE = check('enforce', 'Reject requests (otherwise only record them)', 'on')

const KEY_SETS = rows('keys', {
  noun: 'key set',
  create: () => ({ jwks: '' }),
  controls: [
    text('jwks', {
      label: 'JWKS URL',
      size: 'large',
      placeholder: 'https://login.example.com/keys',
    }),
  ],
})

/** Purpose-built forms by plugin name. All other plugins get the generated form. */
export const PLUGIN_FORMS: Readonly<Record<string, PluginForm>> = {
  'rate-limit': {
    initial: { limits: [{ name: 'requests', limit: 600, windowMs: 60_000 }] },
    controls: [LIMITS, ENFORCE],
  },
  quota: {
    initial: { quotas: [{ name: 'quota', limit: 100_000, period: 'month' }] },
    controls: [QUOTAS, ENFORCE],
  },
  'key-auth': {
    initial: {},
    controls: [
      text('header', { label: 'Header', placeholder: 'X-Api-Key', isPartial: true }),
      text('query', { label: 'Query parameter', placeholder: 'None' }),
      text('cookie', { label: 'Cookie', placeholder: 'None' }),
      check('keep', 'Forward the key to the target'),
    ],
  },
  jwt: {
    initial: {},
    controls: [
      lines('issuers', {
        label: 'Issuers',
        placeholder: 'https://login.example.com',
        hint: 'One per line. Without a key set, keys are found by OpenID discovery.',
      }),
      lines('audiences', {
        label: 'Audiences',
        hint: 'One per line. Tokens must contain one of them.',
      }),
      {
        ...KEY_SETS,
        isPartial: true,
        // Other keys have other forms: a PEM, a JWK or a Secret.
        fits: (keys, siblings) =>
          KEY_SETS.fits(keys, siblings) &&
          [keys ?? []]
            .flat()
            .every((key) => !['pem', 'jwk', 'secret'].some((name) => name in Object(key))),
      },
      check('keep', 'Forward the token to the target'),
    ],
  },
  'forward-auth': {
    initial: {},
    controls: [
      text('url', {
        label: 'Service URL',
        size: 'large',
        placeholder: 'http://oauth2-proxy:4180/',
      }),
      lines('copyHeaders', {
        label: 'Headers to copy',
        placeholder: 'X-Auth-Request-Email',
        hint: 'One per line. Targets get them from the service, never from clients.',
      }),
      text('identityHeader', { label: 'Header with the user', placeholder: 'None' }),
      duration('cacheSeconds', { label: 'Cache decisions for', placeholder: '0' }),
    ],
  },
  cors: {
    initial: {},
    controls: [
      lines('origins', {
        label: 'Allowed origins',
        placeholder: 'https://app.example.com',
        hint: 'One per line. * is a wildcard.',
        isPartial: true,
      }),
      methods('default', { usual: ['GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'HEAD'] }),
      lines('headers', { label: 'Allowed request headers', placeholder: 'Any', size: 'medium' }),
      lines('exposed', { label: 'Exposed response headers', size: 'medium' }),
      duration('maxAgeSeconds', { label: 'Cache preflights for' }),
      check('credentials', 'Allow cookies and other credentials'),
    ],
  },
  headers: {
    initial: {},
    controls: [
      headerRules('request', 'Request headers'),
      headerRules('response', 'Response headers'),
    ],
  },
  cache: {
    initial: { defaultSeconds: 60 },
    controls: [
      duration('defaultSeconds', {
        label: 'Cache for',
        placeholder: '0',
        hint: 'If the response has no caching headers.',
      }),
      duration('staleIfErrorSeconds', {
        label: 'Serve stale for',
        placeholder: '0',
        hint: 'While the target fails.',
      }),
      methods('default', { offered: ['GET', 'HEAD', 'POST'], usual: ['GET', 'HEAD'] }),
      check('perCaller', 'Separate entries for each authenticated client', 'on'),
    ],
  },
  'ip-allow': { initial: {}, controls: [networks('Allowed addresses'), ENFORCE] },
  'ip-deny': { initial: {}, controls: [networks('Denied addresses'), ENFORCE] },
}

function networks(label: string): Control {
  const hint = 'One IP address or CIDR range per line.'
  return lines('networks', { label, hint, placeholder: '10.0.0.0/8', size: 'full' })
}
