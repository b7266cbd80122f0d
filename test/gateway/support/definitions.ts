export { api, consumer, plan, targets, withKey } from '#sdk/testing/definitions.ts'
