/** Whether a plugin with these options refuses requests. With `enforce: false`, it only records what it would refuse. */
export function isEnforced(options: unknown): boolean {
  return (Object(options) as { readonly enforce?: unknown }).enforce !== false
}

/** Returns the options of a plugin if it is enforced, and otherwise undefined. */
export function ifEnforced<Options>(options: Options): Options | undefined {
  return isEnforced(options) ? options : undefined
}
