/** The name of an availability zone. It has the form of a label's value in Kubernetes, where many come from. */
export const ZONE_NAME = /^[A-Za-z0-9](?:[\w.-]{0,61}[A-Za-z0-9])?$/

/** Describes `ZONE_NAME` in error messages. */
export const ZONE_FORM = '1 to 63 letters, digits, ".", "_" and "-", such as eu-west-1a'
