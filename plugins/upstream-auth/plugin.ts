import { definePlugin, type NamedSecret } from 'raftway/define'
import type { LoginOptions } from './options.ts'

export default definePlugin({
  name: 'upstream-auth',
  group: 'Authentication',
  summary:
    'Authenticates the gateway to the target: with an OAuth token, an AWS signature, or a JWT about the caller.',
  codes: ['BAD_REQUEST', 'TOKEN_INVALID', 'TOKEN_MISSING'],
  refuses: false,
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
    service: () => import('./service.ts'),
  },
  errors: {
    UPSTREAM_AUTH_FAILED: {
      status: 502,
      message: 'The gateway could not authenticate to the target',
    },
  },
  metrics: {
    failures: {
      type: 'counter',
      name: 'outbound_auth_failures_total',
      help: 'Attempts for which `upstream-auth` had no credential.',
    },
    rejections: {
      type: 'counter',
      name: 'outbound_auth_rejections_total',
      help: 'Responses in which a target rejected an OAuth token of `upstream-auth`.',
    },
  },
  flags: {
    'aws-hosts': {
      type: 'text',
      description:
        'hosts for which the plugin "upstream-auth" may sign with the gateway’s own AWS credentials, separated by commas; default: none',
    },
  },
  definition: {
    references(options) {
      const logins = Object.entries(options.upstreams ?? {}).map(([upstream, login]) => ({
        path: `upstreams.${upstream}`,
        upstream,
        login,
      }))
      return {
        upstreams: logins.map(({ path, upstream }) => ({ path, upstream })),
        urls: [
          { path: 'oauth.tokenUrl', url: options.oauth?.tokenUrl },
          ...logins.map(({ path, login }) => ({
            path: `${path}.oauth.tokenUrl`,
            url: login.oauth?.tokenUrl,
          })),
        ],
        secrets: [
          ...listSecrets(options, '', 'targets'),
          ...logins.flatMap(({ path, upstream, login }) =>
            listSecrets(login, `${path}.`, { path, upstream }),
          ),
        ],
      }
    },
    identityHeaders: (options) => ({
      set: [options, ...Object.values(options.upstreams ?? {})].flatMap(({ jwt, oauth }) =>
        jwt === undefined ? (oauth?.header ?? []) : (jwt.header ?? 'Authorization'),
      ),
    }),
    addsCredential: true,
    notInDefaults:
      'is for APIs and routes: in Defaults, it would send the credential to the targets of every API',
  },
})

/** A token counts as its Secret: both may go only to the Secret's `hosts`. */
function listSecrets(
  { oauth, aws, jwt }: LoginOptions,
  at: string,
  sentTo: NonNullable<NamedSecret['sentTo']>,
): readonly NamedSecret[] {
  const issuer = { path: `${at}oauth.tokenUrl`, url: oauth?.tokenUrl }
  const keyId = typeof aws?.accessKeyId === 'object' ? aws.accessKeyId.secret : undefined
  return [
    { path: `${at}oauth.clientSecret`, secret: oauth?.clientSecret.secret, sentTo: issuer },
    { path: `${at}oauth.clientSecret`, secret: oauth?.clientSecret.secret, sentTo },
    { path: `${at}aws.accessKeyId`, secret: keyId, sentTo },
    { path: `${at}aws.secretAccessKey`, secret: aws?.secretAccessKey?.secret, sentTo },
    { path: `${at}aws.sessionToken`, secret: aws?.sessionToken?.secret, sentTo },
    { path: `${at}jwt.key`, secret: jwt?.key.secret, sentTo, isSigningKey: true },
  ]
}
