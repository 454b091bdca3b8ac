// The decisions of a rollout, as pure functions. driver.ts carries them out.
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { isOlder } from './versions.ts'
import { reportKey, type Changes, type Release, type Rollout, type Step, type View } from './view.ts'

/** One command changes at most 64 records. */
const MAX_CLEARED = 60
const MAX_NOTE_CHARS = 240

export type Terms = Pick<Rollout, 'allowPause' | 'readyWithinS' | 'trialS'>

/** What a node knows about itself. */
export interface Self {
  peerId: string
  /** The version that runs. */
  version: string
  /** The CID of the release that runs on trial. */
  trial: string | undefined
  /** The release on trial has been ready for long enough. */
  isSettled: boolean
  now: number
}

export type Action =
  /** Fetch, verify and unpack the release. */
  | 'stage'
  /** Take the lease, and restart with the release. */
  | 'try'
  /** Take the lease, and restart with the earlier program. */
  | 'return'
  /** End this node's trial, because the cell has confirmed the release. */
  | 'keep'
  | 'confirm'
  | { report: Step }
  /** Look again soon. */
  | 'wait'
  /** Nothing happens until the agreed state changes. */
  | 'rest'

const isOnTrial = ({ step }: { step: Step }): boolean => step === 'trying' || step === 'passed'
const isThrough = ({ step }: { step: Step }): boolean => step === 'passed' || step === 'done'

/** The members that a rollout waits for. */
export const awakeOf = ({ members }: Pick<View, 'members'>): View['members'] => members.filter(({ sleeps }) => !sleeps)

export function nextAction(view: View, self: Self): Action {
  const { rollout, members } = view
  const own = members.find(({ peerId }) => peerId === self.peerId)
  if (own === undefined) return 'wait'
  if (self.trial !== undefined) return actionOnTrial(view, own, self)
  if (rollout === undefined) return 'rest'
  if (!isOlder(self.version, rollout.version)) {
    if (own.step !== 'done') return { report: 'done' }
    return rollout.state === 'running' ? confirmOrWait(view, self.now) : 'rest'
  }
  if (own.sleeps && rollout.state === 'confirmed' && own.step !== 'failed')
    return own.step === 'staged' || own.step === 'trying' ? 'try' : 'stage'
  if (own.sleeps && !isOnTrial(own)) return 'rest'
  if (rollout.state !== 'running') return isOnTrial(own) ? { report: 'staged' } : 'rest'
  if (own.step === 'staged' || own.step === 'trying') return hasTurn(view, self.peerId) ? 'try' : 'rest'
  return 'stage'
}

function actionOnTrial(view: View, { step, sleeps }: View['members'][number], { trial, isSettled, now }: Self): Action {
  const { rollout, confirmed } = view
  // A restore has rewound the cell, or the cell has gone on to a later release while this node was away.
  if (rollout === undefined || rollout.cid !== trial) return confirmed?.cid === trial ? 'keep' : 'return'
  // Nobody has seen the release run on a member that sleeps.
  if (rollout.state === 'confirmed') return sleeps && !isSettled ? 'wait' : 'keep'
  if (rollout.state === 'returning') return 'return'
  if (step !== 'passed') return isSettled ? { report: 'passed' } : 'wait'
  if (rollout.state !== 'running') return 'rest'
  // A release may have passed long ago, and be unwell by the end of its trial.
  return isSettled ? confirmOrWait(view, now) : 'wait'
}

/** Nobody restarts before every member has the release, and then only one member at a time. */
export function hasTurn(view: View, peerId: string): boolean {
  const [{ rollout }, members] = [view, awakeOf(view)]
  if (view.members.some((one) => one.peerId === peerId && one.sleeps)) return rollout?.state === 'confirmed'
  if (rollout?.state !== 'running' || members.some(({ step }) => step === 'fetching')) return false
  const next = members.find(({ step }) => step === 'trying') ?? members.find((member) => !isThrough(member))
  return next?.peerId === peerId
}

/** @returns when the cell confirms the release, in Unix milliseconds; undefined until every member has passed */
export function confirmsAt(view: View): number | undefined {
  const [{ rollout }, members] = [view, awakeOf(view)]
  if (rollout?.state !== 'running' || !members.every(isThrough)) return undefined
  return rollout.trialS === 0 ? 0 : Math.max(...members.map(({ atMs }) => atMs)) + rollout.trialS * 1000
}

function confirmOrWait(view: View, now: number): Action {
  return (confirmsAt(view) ?? Infinity) <= now ? 'confirm' : 'wait'
}

export function confirm(view: View, now: number): Changes {
  if (confirmOrWait(view, now) !== 'confirm') return {}
  const rollout = view.rollout!
  return { rollout: { ...rollout, state: 'confirmed' }, confirmed: releaseOf(rollout) }
}

function releaseOf({ cid, version, expiresMs }: Release): Release {
  return { cid, version, ...(expiresMs !== undefined && { expiresMs }) }
}

/** Begins a rollout. For the release of the present rollout, it changes the terms and lets failed members try again. */
export function begin(view: View, release: Release, terms: Terms): Changes {
  const { rollout, confirmed, members, generation } = view
  if (confirmed !== undefined && isOlder(release.version, confirmed.version))
    throw new CodedError(
      'E_UPDATE_RELEASE',
      `release ${release.version} is older than ${confirmed.version}, which was confirmed`,
    )
  const running = { ...releaseOf(release), ...terms, generation, state: 'running', reason: null }
  const without = (keys: string[]) => Object.fromEntries(keys.slice(0, MAX_CLEARED).map((key) => [key, null]))
  const state = stateOf(view)
  if (rollout?.cid === release.cid && (state === 'running' || state === 'halted')) {
    const failed = members.filter(({ step }) => step === 'failed').map(({ peerId }) => reportKey(peerId))
    return { ...without(failed), rollout: { ...rollout, ...running } }
  }
  if (state === 'running' || state === 'rolling back' || (state === 'halted' && members.some(isOnTrial)))
    throw new CodedError('E_UPDATE_STATE', `the update to ${rollout!.version} is ${state}`, {
      hint:
        state === 'rolling back'
          ? `wait for it with ${kairos('update rollback')}`
          : `end it with ${kairos('update rollback')}`,
    })
  return { ...without(view.leftovers), rollout: { ...running, id: view.revision + 1 } }
}

export function rollBack({ rollout }: View): Changes {
  if (rollout === undefined) throw new CodedError('E_UPDATE_STATE', 'there is no update to roll back')
  if (rollout.state === 'confirmed')
    throw new CodedError('E_UPDATE_STATE', `release ${rollout.version} is confirmed, and may have migrated the data`, {
      hint: 'apply a later release that corrects it',
    })
  return rollout.state === 'returning' ? {} : { rollout: { ...rollout, state: 'returning' } }
}

/** A failure halts a running rollout. */
export function report(
  { rollout, members }: View,
  { peerId, now }: Pick<Self, 'peerId' | 'now'>,
  given: { id: number; step: Step; note?: string },
): Changes {
  const own = members.find((member) => member.peerId === peerId)
  if (own === undefined || rollout?.id !== given.id) return {}
  const note =
    given.note
      ?.replace(/[\p{Cc}\p{Cs}]+/gu, ' ')
      .slice(0, MAX_NOTE_CHARS)
      .toWellFormed() ?? null
  const changes = { [reportKey(peerId)]: { ...given, note, atMs: own.step === given.step ? own.atMs : now } }
  if (given.step !== 'failed' || rollout.state !== 'running' || own.sleeps) return changes
  return { ...changes, rollout: { ...rollout, state: 'halted', reason: `${own.name}: ${note}` } }
}

export const STATES = ['running', 'halted', 'rolling back', 'rolled back', 'confirmed'] as const

export function stateOf({ rollout, members }: View): (typeof STATES)[number] | undefined {
  if (rollout?.state !== 'returning') return rollout?.state
  return awakeOf({ members }).some(isOnTrial) ? 'rolling back' : 'rolled back'
}
