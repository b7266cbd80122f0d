/** Nesting depth of a message, and of the schema of a tool. */
export const JSON_DEPTH_MAX = 100
