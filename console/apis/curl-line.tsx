import type { GatewayList } from '../../shared/api/gateways.ts'
import type { ApiSpec } from '../../shared/definitions/api.ts'
import { Copy } from '../components/copy.tsx'
import { useApi } from '../shell/api.ts'
import { curlText } from './curl-text.ts'

/** A command that calls an API through a gateway, ready to copy. */
export function CurlLine({ spec }: { readonly spec: ApiSpec }) {
  const { data, error } = useApi<GatewayList>('v1/gateways')
  if (data === null && error === null) return null
  const gateway = data?.items.find(({ connected, http }) => connected && http !== null)
  return (
    <Copy
      label="Command that calls the API"
      text={curlText(spec, gateway?.http ?? 'GATEWAY:8080')}
    />
  )
}
