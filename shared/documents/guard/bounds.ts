// The limits on compiling the documents of one definition. Times are processor time, so a busy machine refuses nothing.

/** Time for compiling the documents of one definition, such as descriptor sets, schemas and scripts. @limit Definitions */
export const DOCUMENTS_MS_MAX = 10_000
/** The part of that time without a pause, for each MiB of the definition. A gateway worker may have to repeat it. @limit Definitions */
export const DOCUMENTS_STEP_MS_MAX = 2_000
/** Time for the `definition` rules of the plugins in a definition with documents. Nodes repeat them on their main thread. @limit Definitions */
export const DOCUMENTS_RULES_MS_MAX = 250
/** Memory for compiling the documents of one definition, in MiB, including buffers and WebAssembly. @limit Definitions */
export const DOCUMENTS_MIB_MAX = 512

export const MIB = 1_024 * 1_024
