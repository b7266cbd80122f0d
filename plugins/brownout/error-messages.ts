import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'SCHEDULED_BROWNOUT.own': ({ message }: { readonly message: string }) => message,
})
