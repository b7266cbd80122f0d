/** Providers of one `model` plugin. */
export const MODEL_PROVIDERS_MAX = 64
/** Names of models in one list: `models` and `prices` of the plugin, `models` of a limit or quota. */
export const MODELS_MAX = 1_000
/** Providers that one call may try, one after the other. */
export const MODEL_CHOICES_MAX = 8
/** The longest name of a model. */
export const MODEL_NAME_CHARS_MAX = 256
/** The highest price of a million tokens. */
export const MODEL_PRICE_MAX = 1_000_000
/** The largest request body of a model call, unless `bodyBytesMax` of the plugin says otherwise. */
export const MODEL_BODY_BYTES_DEFAULT = 32 * 1_024 * 1_024
/** The highest `bodyBytesMax`. */
export const MODEL_BODY_BYTES_MAX = 128 * 1_024 * 1_024
/** Members at the top level of a request or response body. */
export const MODEL_MEMBERS_MAX = 256
/** The longest line of an event stream, and the largest compressed response whose tokens are read. */
export const MODEL_READ_BYTES_MAX = 16 * 1_024 * 1_024
/** How long a provider may be silent, unless its upstream has `timeouts`. The providers' own clients wait as long. */
export const MODEL_SILENCE_MS_DEFAULT = 600_000
/** The most tokens of one type that one call counts. */
export const MODEL_TOKENS_MAX = 1_000_000_000
