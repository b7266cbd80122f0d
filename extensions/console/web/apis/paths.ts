/** Used in place of an API name. No name begins with `+`. */
export const ADD = '+new'
export const TEST = '+test'
