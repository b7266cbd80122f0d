import { catalog } from '#shared/registry/catalog.ts'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join, normalize } from 'node:path'
import { expect, test } from 'vitest'
import { insufficientScope, TOKEN_REPLIES } from '#plugins/auth/tokens/bearer.ts'
import type { PluginDeclaration } from '#shared/registry/declared.ts'
import { pluginDeclarations } from '#shared/registry/declared.ts'
import { ERROR_CODES } from '#shared/base/errors.ts'

const ROOT = join(import.meta.dirname, '../..')
const ALL: readonly (readonly [string, PluginDeclaration])[] = [...pluginDeclarations()]

test.each(ALL)('the example of %s is valid', (_name, { example, options }) => {
  expect(options.safeParse(example).error?.issues).toBeUndefined()
})

test.each(ALL)('%s declares every error code that it uses', (name, { codes = [] }) => {
  expect(codes).toEqual([...codesIn(codeFileOf(name))].toSorted())
})

/** The files with `definePlugin`, by the name of their plugin. */
const FILES = new Map(
  globSync(['{plugins,extensions}/**/plugin.ts', 'extensions/*/manifest.ts'], {
    cwd: ROOT,
  }).flatMap((file) => {
    const name = /definePlugin\(\{\s+name: '(.*)'/.exec(readFileSync(join(ROOT, file), 'utf8'))?.[1]
    return name === undefined ? [] : [[name, file] as const]
  }),
)

test('each plugin folder is in the list', () => {
  expect(new Set(FILES.keys())).toEqual(new Set(catalog().plugins.keys()))
})

function codeFileOf(name: string): string {
  const [, path = ''] = /'(.*)'/.exec(String(catalog().plugins.get(name)?.load?.setup)) ?? []
  return join(dirname(FILES.get(name) ?? ''), path)
}

/** The error codes in a file, including those from modules for callers that it imports. */
function codesIn(path: string, seen = new Set<string>()): ReadonlySet<string> {
  const codes = new Set<string>()
  if (seen.has(path) || !existsSync(join(ROOT, path))) return codes
  seen.add(path)
  const text = readFileSync(join(ROOT, path), 'utf8')
  for (const [, code = ''] of text.matchAll(/(?:errorReply|errorMessage|ownError)\(\s*'(\w+)/g))
    codes.add(code)
  if (text.includes('limits.requestTooLarge')) codes.add('BODY_TOO_LARGE')
  if (text.includes('limits.responseTooLarge')) codes.add('RESPONSE_TOO_LARGE')
  for (const [, names = '', from = ''] of text.matchAll(/import \{([^}]*)\} from '([^']+)'/g)) {
    const target = from.startsWith('#') ? from.slice(1) : normalize(join(dirname(path), from))
    if (from.startsWith('raftway/')) {
      for (const name of names.split(/[\s,]+/)) if (name in ERROR_CODES) codes.add(name)
      if (/\brateLimit\b/.test(names)) codes.add('OVER_RATE_LIMIT')
      if (/\bauthorize\b/.test(names))
        for (const code of codesIn('sdk/callers/authorize.ts', seen)) codes.add(code)
      if (/\bbodyTooLarge\b/.test(names)) codes.add('BODY_TOO_LARGE')
    }
    // Their errors do not reject the requests of this plugin's routes.
    if (['plugins/mcp/call.ts', 'plugins/script/service.ts'].includes(target)) continue
    if (target === 'plugins/auth/tokens/bearer.ts') {
      for (const code of bearerCodesIn(text)) codes.add(code)
      continue
    }
    if (!/^(plugins\/[\w-]+|extensions\/(oauth-server|[\w-]+\/plugin))\//.test(target)) continue
    for (const code of codesIn(target, seen)) codes.add(code)
  }
  return codes
}

/** The codes of token errors in a text. If one is chosen at run time, any may occur. */
function bearerCodesIn(text: string): readonly string[] {
  const replies = Object.entries(TOKEN_REPLIES).filter(([name]) =>
    new RegExp(String.raw`TOKEN_REPLIES(\.${name}\b|\[)`).test(text),
  )
  const named = text.includes('insufficientScope(') ? [insufficientScope([])] : []
  return [...replies.map(([, reply]) => reply), ...named].map(({ code }) => code ?? '')
}
