import type { Remarks } from '../parts/remarks.ts'
import type { PluginSet } from '../../../shared/plugins/schema.ts'
import type { ApiSpec } from '../../../shared/definitions/api.ts'
import { Names } from '../parts/names.ts'
import type { ImportedDefinition, ImportInput } from '../source.ts'
import type { Original } from './documents.ts'
import { hostOf, takesHost } from './hosts.ts'

// Converts the host-level and global settings of `api-umbrella.yml`.

/** Returns the Certificates of `hosts`. */
export function certificatesOf(
  { hosts }: Original,
  input: Pick<ImportInput, 'read'>,
  remarks: Remarks,
): readonly ImportedDefinition[] {
  const names = new Names()
  const known = new Set<string>()
  return hosts.flatMap(({ place, value }) => {
    const { ssl_cert: file, ssl_cert_key: keyFile } = value
    if (!file) return []
    const [certificate, key] = [input.read(file), input.read(keyFile ?? file)]
    if (certificate === undefined || key === undefined) {
      const text = `${file} and its key cannot be read. Write a Certificate with them`
      remarks.lost(`${place}.ssl_cert`, text)
      return []
    }
    if (known.has(certificate)) return []
    known.add(certificate)
    const spec = { certificate, key, ...(value.default === true && { default: true }) }
    return [{ kind: 'Certificate', name: names.take(value.hostname, 'default'), spec }]
  })
}

/** Adds the bans to an API, and `Strict-Transport-Security` if one of its hosts has it. */
export function withHostOptions(api: ImportedDefinition, original: Original): ImportedDefinition {
  const spec = api.spec as ApiSpec
  const headers = spec.plugins?.headers || {}
  const hsts = hstsOf(spec.hosts, original)
  const set = hsts === null ? null : { 'Strict-Transport-Security': hsts, ...headers.response?.set }
  const plugins = {
    ...bansOf(original),
    ...spec.plugins,
    ...(set !== null && { headers: { ...headers, response: { ...headers.response, set } } }),
  }
  return { ...api, spec: { ...spec, plugins } }
}

function hstsOf(served: readonly string[] | undefined, { hosts }: Original): string | null {
  const own = hosts.find(({ value }) =>
    served === undefined
      ? value.default === true || value.hostname === '*'
      : served.some((host) => takesHost(hostOf(value.hostname), host)),
  )
  return own?.value.http_strict_transport_security || null
}

function bansOf({ options }: Original): PluginSet {
  const networks = options.flatMap(({ value }) => value.ban?.ips ?? [])
  // These are keys of an nginx `map`: `~` starts a regex, and `~*` a case-insensitive one.
  const deny = options
    .flatMap(({ value }) => value.ban?.user_agents ?? [])
    .map((key) => (key.startsWith('~') ? { regex: key.slice(1).replace(/^\*/, '(?i)') } : key))
  return {
    ...(networks.length > 0 && { 'ip-deny': { networks } }),
    ...(deny.length > 0 && { 'bot-deny': { deny } }),
  }
}
