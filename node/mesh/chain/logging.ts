// What the log tells an operator about the chain: motions, votes and halts.
import type { MeshState } from '../../../consensus/chain/types.ts'
import { includesKey } from '../../../consensus/chain/validators.ts'
import { someOf } from '../../base/cli/text.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { Task } from '../../base/host/task.ts'
import { motionChanges, type MotionChange } from './events.ts'
import { changeText, idOf, stateOf } from './motions/rows.ts'
import { shortId } from './motions/text.ts'

/** A halt causes no event, so the node looks for it. It is also the time that the validators get to connect after a start. */
const LOOK_MS = 10_000
/** An older epoch is only being replayed. The time of an epoch may lag by two idle epochs. */
const RECENT_MS = 86_400_000
const ENDS = { defeated: 'was defeated', withdrawn: 'was withdrawn' }

function describe(change: MotionChange, id: string, before: MeshState, now: MeshState): string[] {
  const [old, current] = [before, now].map(({ motions }) => motions.find((one) => idOf(one) === id))
  const motion = current ?? old!
  const what = `the motion ${shortId(id)} (${changeText(motion.change)})`
  const ownersOf = (keys: readonly Uint8Array[]): string[] =>
    before.operators.filter(({ members }) => members.some((key) => includesKey(keys, key))).map(({ name }) => name)
  const voters = (side: 'yes' | 'no'): string[] =>
    ownersOf(motion[side]).filter((name) => !ownersOf(old![side]).includes(name))
  switch (change) {
    case 'opened':
      return [`${someOf(ownersOf([motion.by]))} has made ${what}`]
    case 'voted':
      return [
        ...voters('yes').map((name) => `${name} has voted for ${what}`),
        ...voters('no').map((name) => `${name} has voted against ${what}`),
      ]
    case 'carried':
      return [`${what} has passed`]
    case 'holds':
      return [`${what} is in effect`]
    case 'closed':
      return [`${what} ${ENDS[stateOf(motion, now) as keyof typeof ENDS] ?? 'has lapsed'}`]
  }
}

/** @returns a function that ends this */
export function logChain(node: NodeContext): () => Promise<void> {
  const { chain, clock } = node
  const log = node.log.forComponent('kairos:mesh')
  let [last, told] = [chain.state, undefined as string | undefined]
  function look(): void {
    const { problem, height } = chain.summary()
    if (problem?.code === told) return
    told = problem?.code
    if (problem === null) log.info('the chain goes on', { height })
    else log.warn(`the chain does not advance on this node: ${problem.message}`, { code: problem.code, height })
  }
  const unlisten = chain.onFinal((_, state) => {
    for (const { change, id } of clock.now() - state.time < RECENT_MS ? motionChanges(last, state) : [])
      for (const text of describe(change, id, last, state)) log.info(text, { height: state.height })
    last = state
    if (told !== undefined) look()
  })
  const task = new Task(
    { name: 'log a halt of the chain', everyMs: LOOK_MS, delayMs: LOOK_MS, run: look },
    node.scheduler,
  )
  task.start()
  return () => {
    unlisten()
    return task.stop()
  }
}
