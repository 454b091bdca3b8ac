import { assertInvariant } from '../../../protocols/shared/invariant.ts'
import type { Duty, Participation, Route } from './types.ts'

const RUNNING = ['standby', 'voting'] as const
const UNSIGNED = ['undecided', 'pledged'] as const
const RECOVERING = [...UNSIGNED, 'signed'] as const
const WAITING = ['beginning', 'asking', 'abstaining'] as const

/**
 * The duties that may follow on each duty, besides `stopped`. A running engine leads neither to `abstaining` nor to
 * `signed`, because the log may move ahead of the epochs only after the engine has stopped.
 */
export const NEXT_DUTIES: Readonly<Record<Duty, readonly Duty[]>> = {
  starting: ['observing', ...WAITING, ...RUNNING, ...RECOVERING],
  beginning: ['observing', 'asking', 'abstaining', ...RUNNING, ...RECOVERING],
  observing: ['pledged'],
  asking: ['abstaining', ...RUNNING, ...RECOVERING],
  abstaining: ['asking', ...RUNNING, ...UNSIGNED],
  standby: ['voting', 'paused', 'duplicate', ...UNSIGNED],
  voting: ['standby', 'paused', 'duplicate', ...UNSIGNED],
  paused: ['asking', 'abstaining', ...RUNNING, ...RECOVERING],
  undecided: [...WAITING, ...RUNNING, 'pledged', 'signed'],
  pledged: ['observing', ...WAITING, ...RUNNING, 'undecided', 'signed'],
  signed: [...WAITING, ...RUNNING, ...UNSIGNED],
  duplicate: [],
  stopped: [],
}

/** A node takes epochs only from peers that it has just surveyed. */
export const NEXT_ROUTES: Readonly<Record<Route, readonly Route[]>> = {
  idle: ['surveying'],
  surveying: ['idle', 'waiting', 'replaying', 'skipping', 'following'],
  skipping: ['idle', 'surveying', 'waiting', 'replaying', 'following'],
  waiting: ['idle', 'surveying'],
  replaying: ['idle', 'surveying'],
  following: ['idle', 'surveying'],
}

/** @throws {CodedError} E_INVARIANT for a transition that the tables lack */
export function checkTransition(from: Participation, to: Participation): void {
  if (to.duty !== from.duty && to.duty !== 'stopped')
    assertInvariant(NEXT_DUTIES[from.duty].includes(to.duty), `its duty would go from ${from.duty} to ${to.duty}`)
  if (to.route !== from.route)
    assertInvariant(NEXT_ROUTES[from.route].includes(to.route), `its route would go from ${from.route} to ${to.route}`)
}
