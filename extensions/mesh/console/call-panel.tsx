import { curlText } from '#extensions/console/web/apis/curl-text.ts'
import { Copy } from '#extensions/console/web/components/copy.tsx'
import { Links } from '#extensions/console/web/definitions/kind-page.tsx'
import { useApi } from '#extensions/console/web/shell/api.ts'
import type { PanelProps } from '#extensions/console/web/shell/extensions.tsx'
import type { DefinitionResponse } from '#shared/api/common.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { ALL_GROUPS, DEFAULT_GROUP } from '#shared/base/groups.ts'

/** Shows how a service calls an API with `callers`. */
export function CallPanel({ name }: PanelProps) {
  const path = `v1/apis/${encodeURIComponent(name)}`
  const spec = useApi<DefinitionResponse<ApiSpec>>(path, { on: ['Api'] }).data?.spec
  if (spec?.callers === undefined) return null
  const { groups = [DEFAULT_GROUP] } = spec
  const services = groups.filter((group) => group !== ALL_GROUPS)
  return (
    <>
      <p>
        It belongs to{' '}
        {groups.includes(ALL_GROUPS) ? (
          'every service'
        ) : (
          <>
            the {services.length === 1 ? 'service' : 'services'}{' '}
            <Links plural="services" names={services} />
          </>
        )}
        . An application calls it through the outbound port of its own sidecar:
      </p>
      <Copy
        label="Command that calls the API"
        text={curlText({ ...spec, hosts: [services[0] ?? 'SERVICE'] }, '127.0.0.1:OUTBOUND-PORT')}
      />
    </>
  )
}
