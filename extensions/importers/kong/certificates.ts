import { Names } from '../parts/names.ts'
import type { ImportedDefinition } from '../source.ts'
import { Fields } from './read/fields.ts'
import type { KongConfig } from './read/entities.ts'
import type { Remarks } from '../parts/remarks.ts'
import { isKeyOf } from '../../../shared/definitions/certificate-checks.ts'

/** Returns the certificates that Kong presents to clients, with their keys. */
export function certificateDefinitions(
  config: KongConfig,
  remarks: Remarks,
): readonly ImportedDefinition[] {
  const names = new Names()
  return config.certificates.flatMap((item): ImportedDefinition[] => {
    const fields = new Fields(item)
    const snis = config.snis.filter(({ owner }) => owner.place === item.place)
    const hosts = snis.map(({ value }) => String(value['name']).toLowerCase())
    const [certificate, key] = [pemOf(fields, 'cert'), pemOf(fields, 'key')]
    if (fields.text('cert_alt') !== undefined) {
      remarks.lost(`${item.place}.cert_alt`, 'a host can have only one certificate')
    }
    const [missing] = fields.missing
    if (missing !== undefined || !isKeyOf(certificate, key)) {
      const reason =
        missing === undefined ? 'it cannot be read with its key' : `${missing} is not set`
      remarks.lost(item.place, `the certificate for ${hosts.join(', ') || 'no host'}: ${reason}`)
      return []
    }
    const usual = hosts.includes('*')
    const own = hosts.filter((host) => /^(\*\.)?[a-z0-9_.-]+$/.test(host))
    const spec = {
      ...(own.length > 0 && { hosts: own }),
      certificate,
      key,
      ...(usual && { default: true }),
    }
    return [
      {
        kind: 'Certificate',
        name: names.take(own[0]?.replace(/^\*\./, '') ?? '', 'certificate'),
        spec,
      },
    ]
  })
}

/** Variables often have `\n` in place of line ends. */
function pemOf(fields: Fields, name: string): string {
  return `${(fields.text(name) ?? '').replaceAll('\\n', '\n').trim()}\n`
}
