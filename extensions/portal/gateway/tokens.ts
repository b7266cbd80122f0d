// Shows developers how to exchange their key for an access token, for APIs that accept the tokens of `oauth-server`.
import { findOwnIssuers } from '#plugins/auth/tokens/own-tokens.ts'
import { effectivePlugins, findApi } from '#shared/routing/table.ts'
import { getOwnMember } from '#shared/text/json.ts'
import { quote, renderCommand } from './code-block.ts'
import { html, type Content } from './html.ts'
import type { Site } from './page.ts'

/** What a command is filled in with. A missing value is read from a variable of the shell. */
type Client = { readonly id?: string; readonly secret?: string | undefined }

/** Returns the token URL for an API. Null: it accepts no issuer that this gateway serves. */
export function findTokenUrl({ services }: Site, api: string): string | null {
  const { table } = services.current
  const optionsOf = (name: string, plugin: string) =>
    (findApi(table, name)?.routes ?? []).flatMap((route) => {
      const options = getOwnMember(effectivePlugins(table.defaults, route), plugin)
      return options ? { path: route.path, options } : []
    })
  const issuers = optionsOf(api, 'jwt').flatMap(({ options }) => getOwnMember(options, 'issuers'))
  for (const issuer of issuers.filter((each) => typeof each === 'string')) {
    const owner = findOwnIssuers(services)?.findSigningKey(issuer)?.api ?? ''
    const [path] = optionsOf(owner, 'oauth-server')
      .map((each) => each.path)
      .filter((each) => !each.includes('/.well-known'))
      .toSorted((a, b) => a.length - b.length)
    if (path !== undefined) return `${new URL(issuer).origin}${path.replace(/\/$/, '')}/token`
  }
  return null
}

/** Explains one token URL. */
export function renderTokenSteps(url: string, { id, secret }: Client): Content {
  const credentials =
    id !== undefined && secret !== undefined
      ? quote(`${id}:${secret}`)
      : `"${id ?? '$CLIENT_ID'}:$API_KEY"`
  const command = `curl ${quote(url)} -u ${credentials} -d grant_type=client_credentials`
  const variables = [id === undefined && 'CLIENT_ID', secret === undefined && 'API_KEY'].filter(
    Boolean,
  )
  return html`<p>
      Token URL: <code>${url}</code><br />
      ${id !== undefined && html`Client ID: <code>${id}</code><br />`} Client secret: your API key
    </p>
    ${variables.length > 0 && html`<p>Set ${variables.join(' and ')} in your shell, and run:</p>`}
    ${renderCommand('Request a token', command)}
    <p class="muted">
      Send the <code>access_token</code> of the response as
      <code>Authorization: Bearer TOKEN</code>. Request a new one before
      <code>expires_in</code> seconds have passed.
    </p>`
}
