import { Sandbox } from '../sandbox/sandbox.ts'

let sandbox: Promise<Sandbox> | undefined

/** Keeps the compiled engine alive. V8 then shares it with each new script thread, which would otherwise compile it again. */
export async function shareEngine(): Promise<void> {
  await (sandbox ??= Sandbox.open())
}
