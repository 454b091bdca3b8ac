import { isDeepStrictEqual } from 'node:util'
import { isOpen, isPending } from '../../../consensus/chain/governance.ts'
import { IDLE_FACTOR } from '../../../consensus/chain/pace.ts'
import { hasSummaries, isVersion9, OWNERS_VERSION, SWITCH_VERSION } from '../../../consensus/chain/sites.ts'
import type { MeshState, Motion, Policy } from '../../../consensus/chain/types.ts'
import { includesKey, isQuorum, totalPower } from '../../../consensus/chain/validators.ts'
import { defaultIdleEpochMs, foundingReference, type Genesis } from '../../../protocols/admission/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import { someOf } from '../../base/cli/text.ts'
import { advice, warning, type Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ticker } from '../../base/host/task.ts'

// A chain that an earlier release founded lacks some of today's rules. Its validators pass them in two ordinary motions.
// Installing this release is an operator's consent (docs/internals/chain.md, "The switch").

/** The head of the status in which a node agrees. A node of 0.9.0 may agree to the first motion only. */
const HEAD = 'switch'
const LOOK_MS = 1000
/** Each validator lets those before it try for this long, so that one of them moves the switch. */
const TURN_MS = 3000
/** The validators vote at once, so the motion need not keep a quiet chain awake for long. */
const EXPIRES_IN_EPOCHS = 64

type Node = Pick<NodeContext, 'chain' | 'membership' | 'network' | 'privateKey' | 'scheduler' | 'log'>

/** @returns the policy keys that the next motion of the switch sets; undefined if the chain has all of today's rules */
export function missingRules(policy: Policy, genesis: Genesis): Partial<Policy> | undefined {
  const rules: Partial<Policy> = {
    ...(policy.arithmetic === undefined && { arithmetic: 'sites' }),
    ...(!policy.summaries && { summaries: true }),
    ...(policy.reference === undefined && { reference: foundingReference(genesis) }),
    ...(!policy.events && { events: true }),
    ...(!policy.clocks && { clocks: true }),
  }
  if (Object.keys(rules).length === 0) return isVersion9(policy) ? undefined : { version: OWNERS_VERSION }
  const hasOldDefault = genesis.idleEpochMs === undefined && policy.idleEpochMs === IDLE_FACTOR * genesis.epochMs
  return hasOldDefault ? { ...rules, idleEpochMs: defaultIdleEpochMs(policy.epochMs) } : rules
}

/** What a validator that has agreed to the switch does next. @returns the motion to vote for, or whether one is needed */
export function chooseStep(
  { motions, height }: Pick<MeshState, 'motions' | 'height'>,
  rules: Partial<Policy>,
  self: Uint8Array,
): Motion | 'move' | 'wait' {
  const isSwitch = ({ change, effectiveAt }: Motion): boolean =>
    change.type === 'policy-set' && effectiveAt === 0 && isDeepStrictEqual({ ...change.policy }, rules)
  const pending = motions.filter((motion) => isSwitch(motion) && isPending(motion, height))
  const unanswered = pending.find((one) => isOpen(one, height + 1) && !includesKey([...one.yes, ...one.no], self))
  return unanswered ?? (pending.length === 0 ? 'move' : 'wait')
}

function announcedBy({ membership, network }: Node, peerId: string): number {
  return Number(peerId === membership.self.peerId ? network.ownHeads.get(HEAD) : network.status(peerId)?.heads[HEAD])
}

function listAgreed(node: Node, rules: Partial<Policy>): MeshState['validators'] {
  return node.chain.state.validators.filter(
    ({ key }) => announcedBy(node, peerIdOf(key)) >= (rules.version ?? SWITCH_VERSION),
  )
}

/** Moves the switch when it can pass, and votes for it. @returns a function that stops this */
export function startSwitch(node: Node): () => void {
  const { chain, membership, network } = node
  const self = node.privateKey.publicKey.raw
  const findRules = () => missingRules(chain.state.policy, membership.genesis)
  if (findRules() === undefined) return () => undefined
  let dueSince: number | undefined
  network.ownHeads.set(HEAD, String(OWNERS_VERSION))
  network.refreshStatus()
  if (membership.self.role !== 'full') return () => undefined

  async function look(): Promise<void> {
    const [rules, { validators }] = [findRules(), chain.state]
    const agreed = rules === undefined ? [] : listAgreed(node, rules)
    const turn = agreed.findIndex(({ key }) => peerIdOf(key) === membership.self.peerId)
    const step = rules === undefined || turn < 0 || !chain.isCurrent ? 'wait' : chooseStep(chain.state, rules, self)
    const isEnough = rules?.version
      ? agreed.length === validators.length
      : isQuorum(totalPower(agreed), totalPower(validators))
    const isDue = step === 'move' && isEnough
    dueSince = isDue ? (dueSince ?? performance.now()) : undefined
    const hasTurn = dueSince !== undefined && performance.now() - dueSince >= turn * TURN_MS
    if (typeof step === 'object') await chain.vote(step.id.toHex(), true)
    else if (hasTurn) await chain.move({ type: 'policy-set', policy: rules! }, { expiresIn: EXPIRES_IN_EPOCHS })
    else return
    // A motion holds two epochs after it is carried, and a quiet chain makes those only on request.
    chain.pace.wake(2)
  }

  // A refusal is ordinary, for example while the chain is halted, and the next look tries again.
  const note = (error: unknown): void =>
    node.log.forComponent('kairos:mesh').debug('the chain has not switched yet', { reason: messageOf(error) })
  const isNeeded = (): boolean => findRules() !== undefined
  const task = ticker(node, 'switch the chain', LOOK_MS, () => look().catch(note), isNeeded)
  task.start()
  const unsubscribe = chain.onFinal(() => void (isNeeded() && task.wake()))
  return () => {
    unsubscribe()
    void task.stop()
  }
}

/** Says what the switch waits for. A chain that has today's rules gives no finding. */
export function checkSwitch(node: Node): Finding[] {
  const { policy, validators } = node.chain.state
  const rules = missingRules(policy, node.membership.genesis)
  if (rules === undefined) return []
  const agreed = listAgreed(node, rules)
  const awaited = validators.filter((one) => !agreed.includes(one)).map(({ key }) => peerIdOf(key))
  const names = someOf(awaited.map((peerId) => node.membership.recall(peerId)?.name ?? peerId))
  const who = rules.version ? 'all validators' : 'validators with over two thirds of the power'
  const shortcut = rules.version ? `. ${kairos('validator move policy version=9')} does not wait` : ''
  const remedy =
    awaited.length === 0
      ? 'wait a few epochs, because the validators switch it by themselves'
      : `the chain switches by itself once ${who} have upgraded; this node has not heard that from ${names}${shortcut}`
  const message = 'the chain still has the rules of an earlier release'
  if (hasSummaries(policy)) return [advice('chain rules', message, remedy)]
  return [warning('chain rules', `${message}, under which the signals of upgraded nodes do not count`, remedy)]
}
