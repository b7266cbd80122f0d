import type { PathReading } from './routes/endpoint-path.ts'
import type { Field } from './field.ts'

/** The settings in `tyk.conf` that affect how definitions are interpreted. */
export type TykSettings = {
  /** Whether API domains are enforced. */
  readonly hasDomains: boolean
  /** The hash algorithm named in new keys. */
  readonly keyHash: string
  /** How long the tokens of Tyk's OAuth server are valid. */
  readonly tokenSeconds: number
  /** A listen path `/x` matches only whole segments. */
  readonly isStrict: boolean
  readonly reading: PathReading
  /** Tags may decide which gateways serve an API. Otherwise they are only labels. */
  readonly mayBeSegmented: boolean
  /** The tags of the gateway. Null: there is no `tyk.conf`. */
  readonly gatewayTags: readonly string[] | null
}

/** Reads `tyk.conf`. Null: there is none. */
export function readSettings(conf: Field | null): TykSettings {
  const http = conf?.at('http_server_options')
  return {
    hasDomains: conf === null || conf.at('enable_custom_domains').isOn,
    keyHash: conf?.at('hash_key_function').text || 'murmur64',
    tokenSeconds: conf?.at('oauth_token_expire').number || 3_600,
    isStrict: http?.at('enable_strict_routes').isOn === true,
    mayBeSegmented:
      conf === null ||
      (conf.at('db_app_conf_options', 'node_is_segmented').isOn &&
        (conf.at('use_db_app_configs').isOn || conf.at('slave_options', 'use_rpc').isOn)),
    gatewayTags: conf?.at('db_app_conf_options', 'tags').texts ?? null,
    reading: {
      isPrefix: http?.at('enable_path_prefix_matching').isOn === true,
      isSuffix: http?.at('enable_path_suffix_matching').isOn === true,
      ignoresCase: conf?.at('ignore_endpoint_case').isOn === true,
    },
  }
}
