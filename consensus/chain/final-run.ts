import { checkFinalAside, plain, readNext, type Final, type Followed } from './final.ts'
import type { VerifyAside } from './signed-bytes.ts'
import type { MeshState } from './types.ts'

/**
 * Verifies consecutive epochs by the signatures of the last one. Its signers had all earlier epochs, and each block
 * carries its predecessor's certificate. The run ends where the validators change, because unverified blocks could name
 * any validators.
 *
 * @param finals - at least one, and no more than may be read at once
 * @returns the valid prefix, or the code of the first rule that the first epoch breaks
 */
export async function checkRunAside(
  state: MeshState,
  finals: readonly Final[],
  verify: VerifyAside,
): Promise<Followed[] | string> {
  for (let run = readRun(state, finals); run.length > 0; run = run.slice(0, run.length >> 1)) {
    const last = await checkFinalAside(run.at(-1)!.state, finals[run.length]!, verify)
    if (typeof last !== 'string') return [...run, last]
  }
  const first = await checkFinalAside(state, finals[0]!, verify)
  return typeof first === 'string' ? first : [first]
}

/** No signature is checked here. @returns all but the last one that may stand for them */
function readRun(state: MeshState, finals: readonly Final[]): Followed[] {
  const run: Followed[] = []
  let last: Omit<Followed, 'certificate'> | undefined
  for (const final of finals) {
    const before = last?.state ?? state
    if (before.validators !== state.validators) break
    const next = readNext(before, final)
    if (typeof next === 'string') break
    const { header, value, precommits } = next.block
    if (last !== undefined) {
      if (precommits === null) break
      run.push({ ...last, certificate: plain(precommits) })
    }
    last = { header, value, state: next.after }
  }
  return run
}
