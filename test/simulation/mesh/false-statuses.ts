import type { Pledge, RecoveryStatus } from '../../../consensus/chain/index.ts'
import { heightLimit } from '../../../consensus/chain/recovery/heights.ts'
import { MAX_TIME } from '../../../consensus/chain/limits.ts'
import type { MeshNode } from './node.ts'

const HUGE = 2 ** 48

/** What a lying signer tells one peer in one round. It never gives its real signature. */
export function falseStatus({ dice, state, now }: MeshNode, standing: RecoveryStatus): RecoveryStatus {
  const { pledge } = standing
  if (pledge === null) return { ...standing, followed: [{ height: HUGE, after: state.height, value: state.head }] }
  const limit = heightLimit(state, now)
  const lie = dice.pick<Partial<Pledge>>([
    { floor: HUGE },
    { floor: 2 * limit },
    // The highest floor that the others accept moves their logs as far as a liar can.
    { floor: limit - dice.whole(0, 2) },
    { floor: 0, time: dice.pick([0, MAX_TIME])!, rewinds: true },
    { height: HUGE },
    { entry: { ...pledge.entry, generation: Number.MAX_SAFE_INTEGER } },
    // The others give up what they have signed, and sign again at a greater height.
    { precommitted: [state.mesh], signed: { height: HUGE, value: state.head, signature: new Uint8Array(64) } },
  ])
  return { ...standing, pledge: { ...pledge, signed: null, ...lie } }
}
