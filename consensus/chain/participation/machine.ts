/**
 * Decides a node's part in the chain: whether it votes, how it gets epochs, and when it lacks progress. Every function
 * here is pure. ../README.md draws the states, and participant.ts carries out the effects.
 */
import { withWeight } from '../sites.ts'
import { equalBytes } from '../../light/bytes.ts'
import type { Checkpoint } from '../../light/text.ts'
import type { Decided } from '../application.ts'
import { headerOf } from '../block-codec.ts'
import { MIN_SKIP } from '../recovery/heights.ts'
import type { RecoveryRequest } from '../recovery/types.ts'
import type { MeshState } from '../types.ts'
import { hasVeto, includesKey, powerOf } from '../validators.ts'
import { checkTransition } from './transitions.ts'
import type { Claim, Contacts, Duty, Effect, Event, Facts, Head, Lag, Outcome } from './types.ts'
import type { Participation, Refusal, Survey } from './types.ts'

/** An inquiry is extended while epochs arrive. A peer that lies about its height causes no longer delay than this. */
const INQUIRY_MS = 10_000
/** Nodes redial a lost peer every 30 s, so any peer that knows this node would have connected by this time. */
export const UNTIL_DIALLED_MS = 45_000
/** A genesis older than this has probably been used before. */
const NEW_GENESIS_MS = 600_000
/** After a restore, a few epochs with forgotten votes may still arrive. This many mean that another machine has the key. */
const MAX_STRANGE_VOTES = 3
/** A node that is more epochs behind than this fetches from several peers at once. */
const NEAR = 4
/** A node replays this many epochs rather than skip them, even if it keeps fewer. */
const ALWAYS_REPLAYED = 1024
/** How long a node waits for a better peer to connect before it takes the second-best way. */
const GRACE_MS = 8_000
/** An offer can be a megabyte, so each peer is asked for one at most this often. */
const OFFER_RETRY_MS = 3_000
/** How long peers may promise epochs and bring none, before a node skips instead, or goes on with a recovery. */
const PATIENCE_MS = { replay: 30_000, recovery: 15_000 }
/** These are added to two and to three missed signs of life. */
const STALLED_MARGIN_MS = 5_000
const HALTED_MARGIN_MS = 30_000
/** A chain whose time lies in the future gains 1 ms per epoch. When it has gained this much, the clocks have caught up. */
const CAUGHT_UP_MS = 600_000

export const INITIAL: Participation = {
  duty: 'starting',
  route: 'idle',
  startedMs: 0,
  inquiry: undefined,
  isPledged: false,
  strangeVotes: 0,
  hint: 0,
  best: Infinity,
  given: undefined,
  isFirstCatchUp: false,
  isReplayVouched: false,
  isAlone: false,
  isStuck: false,
  blockedMs: undefined,
  refused: [],
  refusal: undefined,
  lags: {},
  fellows: {},
}

/**
 * Returns the next state and its effects. The engine stops before all other effects, and starts after them.
 *
 * @throws {CodedError} E_INVARIANT for a transition that the tables lack
 */
export function step(state: Participation, facts: Facts, event: Event): Outcome {
  if (state.duty === 'stopped') return { state }
  const outcome = react(state, facts, event)
  const next = outcome.state
  checkTransition(state, next)
  const effects = [
    ...when(runsEngine(state) && !runsEngine(next), { type: 'stop-engine' }),
    ...(outcome.effects ?? []),
    ...when(!runsEngine(state) && runsEngine(next), { type: 'start-engine' }),
    ...when((state.duty === 'voting') !== (next.duty === 'voting'), { type: 'wake' }),
  ]
  return { ...outcome, effects }
}

function react(state: Participation, facts: Facts, event: Event): Outcome {
  switch (event.type) {
    case 'started':
      return inquire({ ...state, startedMs: facts.nowMs, isFirstCatchUp: facts.chain.height === 0 }, facts)
    case 'changed':
      return state.duty === 'starting' ? { state } : settle(state, facts)
    case 'stopping':
      return { state: { ...state, duty: 'stopped' }, effects: [{ type: 'timer', ms: Infinity }] }
    case 'timeout':
      return (state.inquiry?.height ?? Infinity) < facts.chain.height ? extend(state, facts) : conclude(state, facts)
    case 'fetched':
      return hasCaughtUp(state, facts, event.fetched) ? conclude(state, facts) : { state }
    case 'pledging':
    case 'released':
      return settle({ ...state, isPledged: event.type === 'pledging' }, facts)
    case 'epochs':
      return takeEpochs(state, facts, event.epochs)
    case 'held':
      return takeHeld(state, facts, event.epoch)
    case 'skip':
      return takeSkip(state, facts, event.after, event.signed)
    case 'recovery':
      return { state: pause(state), effects: [{ type: 'jump', height: event.height }] }
    case 'recovered': {
      // A signer's log proves that it has not voted since, so it need not ask others first.
      const next = { ...state, hint: 0, best: Infinity, isAlone: false }
      return facts.logHeight === event.height + 1 ? conclude(next, facts) : inquire(next, facts)
    }
    case 'ready':
      return beginRound(settle(state, facts).state, event.fetched)
    case 'surveyed':
      return takeSurvey(state, facts, event)
    case 'refused':
      return planReplay(noteRefusals(state, facts, event.refusals), facts, event)
    case 'behind':
      return takeHint(state, facts, event.height)
    case 'status':
      return takeStatus(state, facts, event.height)
    case 'connected':
      // A validator's pause lets more peers connect, so that the first one does not end its inquiry alone.
      return { state, effects: when(!isValidator(facts), { type: 'wake' }) }
    case 'fellow':
      return { state: noteFellow(state, event.id, event.recoveredAt) }
    case 'diverged':
      return { state: noteDivergence(state, facts, event.id, event.height) }
    case 'checkpoint':
      return takeHint({ ...state, given: event.checkpoint }, facts, event.checkpoint.height + 1)
    case 'claims':
      return takeClaims(state, facts, selectUseful(facts, event.claims, event.upTo))
  }
}

function when(holds: boolean, effect: Effect): Effect[] {
  return holds ? [effect] : []
}

// May this node vote?

/** The first condition that holds gives the duty. A node votes only if none does. */
function chooseDuty(state: Participation, facts: Facts): Duty {
  if (state.strangeVotes >= MAX_STRANGE_VOTES) return 'duplicate'
  if (hasSigned(facts)) return 'signed'
  if (state.isPledged || findTerms(facts) !== undefined) return 'pledged'
  if (facts.ownRecovery === 'undecided') return 'undecided'
  if (isLogAhead(facts)) return 'abstaining'
  if (isBeginning(facts)) return 'beginning'
  if (facts.logHeight === undefined) return 'observing'
  if (state.inquiry !== undefined) return 'asking'
  return isValidator(facts) ? 'voting' : 'standby'
}

function settle(state: Participation, facts: Facts, ...effects: Effect[]): Outcome {
  return { state: { ...state, duty: chooseDuty(state, facts) }, effects }
}

function pause(state: Participation): Participation {
  return runsEngine(state) ? { ...state, duty: 'paused' } : state
}

export function runsEngine({ duty }: Participation): boolean {
  return duty === 'voting' || duty === 'standby'
}

export function isValidator({ chain, self }: Facts): boolean {
  return chain.validators.some(({ key }) => equalBytes(key, self.key))
}

/** Whether this node may have voted on later epochs than it has, and so must not vote on them again. */
function isLogAhead({ chain, logHeight = 0 }: Pick<Facts, 'chain' | 'logHeight'>): boolean {
  return chain.height + 1 < logHeight
}

/** Whether the node has no epoch yet, and must begin at `mesh.checkpoint`. */
export function isBeginning({ configured, chain }: Facts): boolean {
  return configured !== undefined && chain.height === 0
}

function inquire(state: Participation, facts: Facts): Outcome {
  // One of several validators cannot decide anything without its peers anyway.
  const ms = isValidator(facts) && facts.chain.validators.length > 1 ? Infinity : expectPeersMs(facts)
  const asking = { ...state, inquiry: { hasLostVotes: state.inquiry?.hasLostVotes ?? false } }
  return facts.logHeight === undefined || ms === 0
    ? conclude(asking, facts)
    : settle(asking, facts, { type: 'timer', ms })
}

/** A validator may be needed to decide an epoch that it holds back, unless it has lost votes and must abstain there. */
function hasCaughtUp({ inquiry, best }: Participation, { chain }: Facts, fetched: number): boolean {
  return (inquiry?.hasLostVotes ? chain.height : fetched) >= best
}

function extend(state: Participation, facts: Facts): Outcome {
  const inquiry = { ...state.inquiry!, height: facts.chain.height }
  return settle({ ...state, inquiry }, facts, { type: 'timer', ms: INQUIRY_MS })
}

function conclude(state: Participation, facts: Facts): Outcome {
  if (state.inquiry === undefined) return settle(state, facts)
  const notices = when(chooseDuty(state, facts) === 'abstaining', { type: 'notify', notice: 'log-ahead' })
  return settle({ ...state, inquiry: undefined }, facts, { type: 'timer', ms: Infinity }, ...notices)
}

/** How long a node that has just started waits for a first answer; 0 if it can expect none. */
function expectPeersMs({ knowsPeers, chain, genesisAgeMs }: Facts): number {
  if (knowsPeers) return INQUIRY_MS
  // If only the key and the genesis were restored, this node knows no peers, but they will dial it.
  return chain.height === 0 && isUsed(genesisAgeMs) ? UNTIL_DIALLED_MS : 0
}

/** Whether the genesis is so old that a node without state may have lost it, rather than being new. */
export function isUsed(genesisAgeMs: number): boolean {
  return genesisAgeMs > NEW_GENESIS_MS
}

// Epochs that others have decided

/** Whether this node may have voted on the epoch, and on the next one, although its log does not say so. */
function showsLostVotes(state: Participation, facts: Facts, { certificate: { height, signatures } }: Decided): boolean {
  if (state.inquiry?.hasLostVotes === true) return true
  // A blank log begins two heights after the epochs beside it, and knows of no vote on either.
  const knownUpTo = (facts.logHeight ?? Infinity) - (facts.isLogBlank ? 2 : 0)
  return height > knownUpTo && signatures.some((one) => equalBytes(one.validator, facts.self.key))
}

/** Epochs are committed one by one while any of them may show a vote that the log lacks. */
function takeEpochs(state: Participation, facts: Facts, all: readonly Decided[]): Outcome {
  const epochs = all.some((epoch) => showsLostVotes(state, facts, epoch)) ? all.slice(0, 1) : all
  const last = epochs.at(-1)!
  const writes: Effect[] = [
    ...when(!state.isReplayVouched && needsVoucher(facts), { type: 'mark-unconfirmed' }),
    ...renewRequest(state, facts, () => headerOf(last.block.bytes)),
    { type: 'commit', epochs },
  ]
  if (!showsLostVotes(state, facts, last)) return { state, effects: writes }
  const after = { height: last.certificate.height, validators: facts.chain.nextValidators }
  if (!runsEngine(state)) return abstain(state, after, writes)
  const strangeVotes = state.strangeVotes + 1
  if (strangeVotes < MAX_STRANGE_VOTES) return abstain({ ...state, strangeVotes, duty: 'paused' }, after, writes)
  writes.push({ type: 'notify', notice: 'duplicate' })
  return abstain({ ...state, strangeVotes, duty: 'duplicate' }, after, writes)
}

function takeHeld(state: Participation, facts: Facts, epoch: Decided): Outcome {
  const { height } = epoch.certificate
  if (height !== facts.chain.height + 1 || !showsLostVotes(state, facts, epoch)) return { state }
  return abstain(pause(state), { height, validators: facts.chain.nextValidators }, [], height - 1)
}

function takeSkip(state: Participation, facts: Facts, after: MeshState, signed: number): Outcome {
  const next = { ...pause(state), isStuck: false, refusal: undefined, blockedMs: undefined }
  const writes: Effect[] = [...renewRequest(state, facts, () => after), { type: 'jump', height: after.height }]
  const hasLostVotes = state.inquiry?.hasLostVotes === true || signed > (facts.logHeight ?? Infinity)
  return hasLostVotes ? abstain(next, after, writes) : { state: next, effects: writes }
}

/**
 * A node that has lost votes may have voted at the next height too, so its log moves past that height. The log moves
 * first, because a crash must not leave the epoch without it. A sole validator cannot leave a height to others.
 * If peers claim later epochs, an inquiry that has ended too early begins again.
 *
 * @param stored - the height of this node after the writes
 */
function abstain(
  state: Participation,
  after: Pick<MeshState, 'height' | 'validators'>,
  writes: Effect[],
  stored = after.height,
): Outcome {
  const reopens = state.inquiry === undefined && state.best > stored
  const inquiry = reopens ? { height: stored } : state.inquiry
  const effects: Effect[] = [
    { type: 'notify', notice: 'lost-votes' },
    ...when(after.validators.length > 1, { type: 'move-log', height: after.height + 2 }),
    ...writes,
    ...when(reopens, { type: 'timer', ms: INQUIRY_MS }),
  ]
  return { state: { ...state, inquiry: inquiry && { ...inquiry, hasLostVotes: true } }, effects }
}

/**
 * Whether this node may take an epoch only with its vote extensions, or with a final successor. The next block must carry
 * them, so a liar that alone has decided the epoch could otherwise lead the validators to where nobody can build.
 *
 * @param after - the state after that epoch
 */
export function needsExtensions(state: Participation, facts: Facts, after: MeshState, way: 'replay' | 'skip'): boolean {
  const isOwn = ({ key }: { key: Uint8Array }): boolean => equalBytes(key, facts.self.key)
  if (facts.logHeight === undefined) return false
  // A recovery needs the last epoch that any member has, and its own epoch carries no extensions.
  if (findTerms(facts) !== undefined) return false
  // A sole validator signs its extension anew whenever its engine starts, as it does after every skip.
  if (after.lastValidators.every(isOwn)) return way === 'replay' && runsEngine(state)
  if (way === 'replay') return true
  // A node that is too far behind to join a recovery gets there when a person names the epoch.
  if (findExplicit(state, facts)?.height === after.height) return false
  return [...after.lastValidators, ...after.validators].some(isOwn)
}

// Does this node replay, skip or follow? (docs/internals/chain.md, "How a node catches up")

/** Consensus keeps a validator up to date, so it asks its peers only after a hint that it is behind. */
function beginRound(state: Participation, fetched: number): Outcome {
  if (state.duty === 'voting' && state.hint <= fetched + 1) return becomeIdle(state)
  return { state: { ...state, route: 'surveying' }, order: { type: 'survey' } }
}

function becomeIdle(state: Participation): Outcome {
  return { state: { ...state, route: 'idle', hint: 0, isAlone: false }, order: { type: 'idle' } }
}

function takeHint(state: Participation, { chain }: Facts, hint: number): Outcome {
  if (hint <= state.hint || hint <= chain.height + 1) return { state }
  return { state: { ...state, hint }, effects: when(state.route === 'idle', { type: 'wake' }) }
}

/** A returning validator learns from a status that it is behind, before it hears any votes. */
function takeStatus(state: Participation, facts: Facts, height: number): Outcome {
  const hinted = isValidator(facts) ? takeHint(state, facts, height) : { state }
  const isAwaited = (state.route === 'waiting' || state.isAlone) && height > facts.chain.height
  return isAwaited ? { ...hinted, effects: [{ type: 'wake' }] } : hinted
}

function takeSurvey(before: Participation, facts: Facts, survey: Survey): Outcome {
  const { heads, fetched } = survey
  if (heads.length === 0) return { state: { ...before, route: 'waiting', isAlone: true }, order: { type: 'retry' } }
  const best = findBest(heads)
  const isFirstAnswer = before.inquiry !== undefined && before.inquiry.height === undefined
  const heard = (hasCaughtUp({ ...before, best }, facts, fetched) ? conclude : isFirstAnswer ? extend : settle)(
    before,
    facts,
  )
  const isFirstCatchUp = before.isFirstCatchUp && (facts.chain.height === 0 || facts.isExpired)
  let state = noteRefusals({ ...heard.state, best, isAlone: false, isFirstCatchUp }, facts, [])
  const { ahead, isBlocked } = sortHeads(state, facts, heads)
  if (ahead.length > 0) state = noteLag(state, facts, 'replay')
  if (isBlocked) state = { ...state, blockedMs: state.blockedMs ?? facts.nowMs }
  else if (!needsVoucher(facts)) state = { ...state, blockedMs: undefined }
  // The way forward may lead through a recovery.
  const ids = ahead.map(({ id }) => id)
  const effects = [...(heard.effects ?? []), ...when(isBlocked, { type: 'ask-for-recoveries', ids })]
  const from = selectSkips(state, facts, ahead, isBlocked).filter(({ id }) =>
    state.refused.every((one) => one.id !== id),
  )
  if (from.length === 0) return { ...planReplay(state, facts, survey), effects }
  return { state: { ...state, route: 'skipping' }, effects, order: { type: 'skip', from, isBlocked } }
}

function noteRefusals(state: Participation, { nowMs }: Facts, refusals: readonly Refusal[]): Participation {
  const recent = state.refused.filter(({ atMs }) => nowMs - atMs < OFFER_RETRY_MS)
  const refused = [...recent, ...refusals.map(({ id }) => ({ id, atMs: nowMs }))]
  return { ...state, refused, refusal: refusals.at(-1)?.reason ?? state.refusal }
}

function planReplay(before: Participation, facts: Facts, { heads, fetched }: Survey): Outcome {
  const { ahead, allowed, isBlocked } = sortHeads(before, facts, heads)
  const isStuck = isBlocked && (ahead.length > 0 || isBeginning(facts))
  const state = { ...before, isStuck, isReplayVouched: allowed.every((head) => findVoucher(before, facts, head)) }
  if (isBlocked) return { state: { ...state, route: 'waiting' }, order: { type: 'retry' } }
  const best = findBest(allowed)
  const replay: Outcome = { state: { ...state, route: 'replaying' }, order: { type: 'replay', from: allowed } }
  // If a hint was right although no peer is ahead, it will be repeated.
  if (state.duty === 'voting') return best > fetched ? replay : becomeIdle(state)
  const following = { ...state, route: 'following' } as const
  if (facts.polls) return { state: following, order: { type: 'poll', from: allowed } }
  if (best > fetched + NEAR) return replay
  // Among the peers with the highest epoch, the first to answer is probably near and not busy.
  const source = allowed.find(({ height }) => height === Math.max(best, fetched))
  return { state: following, order: source === undefined ? { type: 'retry' } : { type: 'follow', from: [source] } }
}

function findBest(claims: readonly Claim[]): number {
  return Math.max(...claims.map(({ height }) => height))
}

function sortHeads(state: Participation, facts: Facts, heads: readonly Head[]) {
  const ahead = heads.filter(({ height }) => height > facts.chain.height)
  const allowed = selectReplays(state, facts, heads)
  const isBlocked = ahead.length > 0 ? !allowed.some((head) => ahead.includes(head)) : allowed.length === 0
  return { ahead, allowed, isBlocked }
}

function selectReplays(state: Participation, facts: Facts, heads: readonly Head[]): readonly Head[] {
  const { self, keep, chain } = facts
  if (isBeginning(facts)) return []
  const able = heads.filter((head) => head.lowest <= chain.height + 1 && !head.isAcross)
  if (!needsVoucher(facts)) return able
  const vouched = able.filter((head) => findVoucher(state, facts, head))
  if (findBest(vouched) > chain.height) return vouched
  // An archive needs the epochs that its cell has pruned. The cell or the checkpoint confirms them afterwards.
  const isVouchedLater = heads.some((head) => head.height > chain.height && findVoucher(state, facts, head))
  if (keep === 0 && (isVouchedLater || findCheckpoint(state, facts) !== undefined)) return able
  if (powerOf(chain.validators, self.key) === 0) return vouched
  // The whole mesh may have been off, and be waiting for this validator. Consensus would bring it the next epoch too.
  const { members = [] } = chain.operators.find(({ cell }) => cell === self.cell) ?? {}
  const hasFellows = members.some((key) => !equalBytes(key, self.key))
  return findBest(heads) <= chain.height + 1 && (!hasFellows || hasWaited(state, facts)) ? able : vouched
}

function selectSkips(state: Participation, facts: Facts, ahead: readonly Head[], isBlocked: boolean): readonly Head[] {
  const { keep, chain } = facts
  if (isBeginning(facts)) return ahead
  if (keep === 0) return isBlocked && hasWaited(state, facts) ? ahead : []
  if (isBlocked || (findExplicit(state, facts) !== undefined && needsVoucher(facts))) return ahead
  const isHeldUp = lacksProgress(state, facts, 'replay')
  const farHeight = chain.height + Math.max(keep, ALWAYS_REPLAYED)
  return ahead.filter(({ height, lowest }) => height > farHeight || (isHeldUp && lowest > chain.height + 1))
}

function hasWaited({ blockedMs = Infinity }: Participation, { nowMs }: Facts): boolean {
  return nowMs - blockedMs >= GRACE_MS
}

// Whom does this node believe?

/** Old keys cannot forge an epoch that needs this node's own signature. */
function needsVoucher({ isExpired, chain, self }: Facts): boolean {
  return isExpired && !hasVeto(chain.validators, self.key)
}

/** The inviter vouches for a node that has not reached its ticket's checkpoint, or is still catching up for the first time. */
function findVoucher(state: Participation, facts: Facts, head: Head): 'own cell' | 'inviter' | undefined {
  if (head.isFellow) return 'own cell'
  const isNew = state.isFirstCatchUp || findAhead(facts, facts.ticket) !== undefined
  return isNew && head.id === facts.inviter ? 'inviter' : undefined
}

function findAhead({ chain }: Facts, ...checkpoints: (Checkpoint | undefined)[]): Checkpoint | undefined {
  return checkpoints.find((one) => one !== undefined && one.height > chain.height)
}

/** Returns a checkpoint of a later epoch that a person has named. */
function findExplicit(state: Participation, facts: Facts): Checkpoint | undefined {
  return findAhead(facts, state.given, facts.configured)
}

function findCheckpoint(state: Participation, facts: Facts): Checkpoint | undefined {
  return findExplicit(state, facts) ?? findAhead(facts, facts.ticket)
}

/** Lists where a path of signatures to a skip may begin, best first. Undefined stands for this node's last epoch. */
export function listRoots(state: Participation, facts: Facts): (Checkpoint | undefined)[] {
  const checkpoint = findCheckpoint(state, facts)
  const trustsOwn = findExplicit(state, facts) === undefined && !facts.isExpired
  return [...(checkpoint === undefined ? [] : [checkpoint]), ...(trustsOwn ? [undefined] : [])]
}

/** Returns the reason, if there is one, to skip to a peer's epoch although no path of signatures leads there. */
export function trustWithoutPath(
  state: Participation,
  facts: Facts,
  head: Head,
  { isBlocked, contradictsCheckpoint }: { isBlocked: boolean; contradictsCheckpoint: boolean },
): 'own cell' | 'inviter' | undefined {
  const explicit = findExplicit(state, facts)
  if (explicit !== undefined && (contradictsCheckpoint || head.height < explicit.height)) return undefined
  // One stolen node must not be able to lead its cell away from a chain that is alive.
  const isCutOff = facts.isExpired || (isBlocked && (facts.chain.height === 0 || isStalled(facts)))
  return isCutOff ? findVoucher(state, facts, head) : undefined
}

/** Whether a full node of the cell is connected, or may still connect because this node has only just started. */
export function mayBePresent(state: Participation, { nowMs }: Facts, { present }: Contacts, cell: string): boolean {
  return state.duty === 'starting' || nowMs - state.startedMs < UNTIL_DIALLED_MS || present.includes(cell)
}

/**
 * A node that returns to an operator whom its cell had forgotten takes no chain from that cell, whose other nodes still
 * have the one that it has given up.
 */
export function distrustsOwnCell(state: Participation, facts: Facts, contacts: Contacts): boolean {
  const { chain, self } = facts
  if (chain.operators.some(({ cell }) => cell !== self.cell)) return false
  const forgotten = contacts.lines.filter(({ cell }) => cell !== self.cell && !contacts.removed.includes(cell))
  return forgotten.some(({ cell, height }) => height > chain.height && mayBePresent(state, facts, contacts, cell))
}

/**
 * Whether this node may have followed a recovery on the word of one node of its cell, such as a thief. A signer beside
 * other operators never gives up its epochs for that reason, because they rely on its votes.
 */
export function mayHaveStrayed({ chain: { recovery, operators }, self }: Facts): boolean {
  const isSigner = operators.some(({ cell, members }) => cell === self.cell && includesKey(members, self.key))
  return recovery !== undefined && (withWeight(operators).length === 1 || !isSigner)
}

/** With several operators, a chain that still grows shows that the cell is merely behind. */
export function mayBeAbandoned(facts: Facts): boolean {
  return mayHaveStrayed(facts) && (withWeight(facts.chain.operators).length === 1 || isStalled(facts))
}

function noteFellow(state: Participation, id: string, recoveredAt: number): Participation {
  if (state.fellows[id]?.recoveredAt === recoveredAt) return state
  return { ...state, fellows: { ...state.fellows, [id]: { recoveredAt } } }
}

/** A fellow is not to blame for its epochs if this node has followed a recovery that the fellow has not. */
function noteDivergence(state: Participation, facts: Facts, id: string, divergedAt: number): Participation {
  const { recoveredAt = Infinity } = state.fellows[id] ?? {}
  if (!mayHaveStrayed(facts) || recoveredAt >= facts.chain.recovery!.height) return state
  return { ...state, fellows: { ...state.fellows, [id]: { recoveredAt, divergedAt } } }
}

/** Whether a full node of this cell has continued the chain from this height, without this node's last recovery. */
export function hasDiverged({ fellows }: Participation, id: string, height: number): boolean {
  return fellows[id]?.divergedAt === height
}

// Does this node take part in a recovery? The `Recoverer` agrees on its statement.

export type RecoveryFacts = Pick<Facts, 'memory' | 'chain' | 'logHeight' | 'ownRecovery'>

/** Returns the cells that this node is recovering without; undefined if it takes part in no recovery. */
export function findTerms(facts: RecoveryFacts): readonly string[] | undefined {
  const request = findRequest(facts)
  if (request?.isWithdrawn === false) return request.without
  if (hasSigned(facts)) return facts.memory.stopped?.without
  return facts.ownRecovery === 'due' ? [] : undefined
}

/** Whether a recovery is under way or needed, so that this node would not vote even if its peers did. */
export function awaitsRecovery(facts: RecoveryFacts): boolean {
  return findTerms(facts) !== undefined || facts.ownRecovery !== undefined
}

/** Whether this node has signed a recovery that may still be completed. */
export function hasSigned(facts: RecoveryFacts): boolean {
  return facts.memory.signed !== null && isLogAhead(facts)
}

/** A request lapses when the chain goes on, unless it is to bring back the time of a chain that is running. */
export function findRequest({ memory: { request }, chain }: Pick<Facts, 'memory' | 'chain'>): RecoveryRequest | null {
  if (request === null) return null
  const { at, futureTime = -Infinity } = request
  const isStillAhead = (chain.recovery?.height ?? 0) <= at && chain.time < futureTime + CAUGHT_UP_MS
  return chain.height < at + MIN_SKIP || isStillAhead ? request : null
}

type Target = Pick<MeshState, 'height' | 'time'> & { readonly recovery?: { readonly height: number } | undefined }

/**
 * Epochs that are older than a request do not show that the chain goes on, so the request moves along with them. A clock
 * may be wrong, so the peers must also have had them at the last survey.
 */
function renewRequest(state: Participation, facts: Facts, readTarget: () => Target): Effect[] {
  const request = findRequest(facts)
  if (request?.isWithdrawn !== false || facts.logHeight === undefined) return []
  const { height, time, recovery } = readTarget()
  const isOlder = time <= request.issued && height <= state.best && recovery?.height === facts.chain.recovery?.height
  return when(isOlder && height >= request.at + MIN_SKIP, { type: 'renew-request', height })
}

/** The recoveries that peers follow and this node does not, and whether it has a reason to follow one of them. */
export interface Told {
  readonly recoveries: readonly { readonly id: string; readonly after: number }[]
  readonly isAccepted: boolean
}

/** Whether the peer follows a recovery at which the epochs here end. */
export function isAcross({ chain }: Facts, { recoveries }: Told, id: string): boolean {
  return recoveries.some((one) => one.id === id && chain.height >= one.after)
}

/** Whether this node asks the peer for epochs. A checkpoint may lie beyond a recovery. */
export function maySupply(state: Participation, facts: Facts, told: Told, id: string): boolean {
  if (!told.isAccepted) return findCheckpoint(state, facts) !== undefined || !isAcross(facts, told, id)
  // A node that is about to follow a recovery takes no epochs from peers that may have continued the old chain. A
  // member of an operator does take them, or one stolen node of its cell could starve it until it follows.
  const isMember = facts.chain.operators.some(({ members }) => includesKey(members, facts.self.key))
  return !isAcross(facts, told, id) && (isMember || told.recoveries.some((one) => one.id === id))
}

function selectUseful({ chain }: Facts, claims: readonly Claim[], upTo: number | undefined): Claim[] {
  return claims.filter(
    ({ height, lowest }) => height > chain.height && (upTo === undefined || lowest <= chain.height + 1),
  )
}

function takeClaims(state: Participation, facts: Facts, useful: readonly Claim[]): Outcome {
  return useful.length === 0 ? { state } : takeHint(noteLag(state, facts, 'recovery'), facts, findBest(useful) + 1)
}

/** Whether a recovery may go on, because this node has the epochs that peers can give it, or those up to a height. */
export function isCurrent(state: Participation, facts: Facts, claims: readonly Claim[], upTo?: number): boolean {
  // A node that begins at a checkpoint takes no earlier epochs.
  if (isBeginning(facts)) return upTo !== undefined
  if (claims.length === 0) return upTo !== undefined || facts.nowMs - state.startedMs >= expectPeersMs(facts)
  return selectUseful(facts, claims, upTo).length === 0 || lacksProgress(state, facts, 'recovery')
}

// Is progress lacking?

/** A skip loses epochs, so a long time without any peer that is ahead starts its count again. */
function noteLag(
  state: Participation,
  { chain: { height }, nowMs }: Facts,
  of: keyof typeof PATIENCE_MS,
): Participation {
  const before = state.lags[of]
  const lasts = before?.height === height && (of === 'recovery' || nowMs - before.seenMs < PATIENCE_MS[of])
  const lag: Lag = { height, sinceMs: lasts ? before.sinceMs : nowMs, seenMs: nowMs }
  return { ...state, lags: { ...state.lags, [of]: lag } }
}

function lacksProgress({ lags }: Participation, { nowMs }: Facts, of: keyof typeof PATIENCE_MS): boolean {
  return nowMs - (lags[of]?.sinceMs ?? Infinity) >= PATIENCE_MS[of]
}

/** Whether the chain has given no sign of life here for longer than its pace allows. */
export function isStalled({ pace }: Facts): boolean {
  return pace.silenceMs > 2 * pace.signEveryMs + STALLED_MARGIN_MS
}

/** Whether the silence is so long that the chain counts as halted even if all validators are connected. */
export function isHalted({ pace }: Facts): boolean {
  return pace.silenceMs > 3 * pace.signEveryMs + HALTED_MARGIN_MS
}

/** Says what keeps this node from new epochs, apart from a recovery and from absent validators. */
export function findHindrance(state: Participation, facts: Facts): 'stuck' | 'log-ahead' | 'alone' | undefined {
  // Any peer can claim to be far ahead, so a validator believes it only while its own chain stands still.
  if (state.isStuck && (isBeginning(facts) || !isValidator(facts) || isStalled(facts))) return 'stuck'
  if (isLogAhead(facts)) return 'log-ahead'
  return state.isAlone && !isValidator(facts) ? 'alone' : undefined
}
