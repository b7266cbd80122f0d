import '#test/kit/loaded.ts'
import {
  readGatewayOptions,
  type GatewayOptions,
  type GatewaySettings,
} from '#gateway/process/options.ts'
import { isRaftwayError } from '#shared/base/errors.ts'

/** The settings of a gateway with these options. */
export function settingsWith(options: GatewayOptions): GatewaySettings {
  return readGatewayOptions({ controlUrls: ['http://127.0.0.1:7400'], ...options })
}

/** The paths of the options that are invalid. */
export function invalidOptions(options: GatewayOptions): readonly string[] {
  try {
    settingsWith(options)
    return []
  } catch (error) {
    if (!isRaftwayError(error, 'INVALID_REQUEST')) throw error
    return error.issues.map(({ path }) => path)
  }
}

/** The default limits for clients. */
export const USUAL_CLIENTS = settingsWith({}).clients
