/** An error that a plugin responds with. */
export type PluginError = {
  /** 400 to 599. */
  readonly status: number
  /** The message for clients. */
  readonly message: string
}

/**
 * What every process must know about a plugin, whether or not it runs the plugin. `manifest.ts` in the plugin's folder exports it
 * as `manifest`. All threads and nodes load that file at start, so it must import nothing but types.
 */
export type PluginManifest = {
  /** By code, in capitals: `LOGIN_FAILED`. */
  readonly errors?: Readonly<Record<string, PluginError>>
}
