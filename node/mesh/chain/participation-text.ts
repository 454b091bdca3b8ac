import type { Duty, Participation, Route } from '../../../consensus/chain/participation/types.ts'
import type { ChainSummary } from './schemas.ts'

const DUTY_TEXTS: Record<Duty, string> = {
  starting: 'is starting',
  beginning: 'is looking for the epoch of mesh.checkpoint',
  observing: 'has no vote in its role',
  asking: 'asks its peers for later epochs before it may vote',
  abstaining: 'abstains at heights where it may have voted',
  standby: 'is ready to vote when it becomes a validator',
  voting: 'votes',
  paused: 'does not vote while it stores a later epoch',
  undecided: 'does not vote until its operator decides on a recovery',
  pledged: 'does not vote during the recovery',
  signed: 'has signed a recovery',
  duplicate: 'does not vote, because another machine has its key',
  stopped: 'is stopping',
}

const ROUTE_TEXTS: Record<Route, string> = {
  idle: '',
  surveying: '; it is asking which epochs its peers have',
  waiting: '; it is waiting for a peer whose epochs it may take',
  replaying: '; it is replaying epochs',
  skipping: '; it is trying to skip to a later epoch',
  following: '; it follows a peer',
}

export function describeParticipation({ duty, route }: Pick<Participation, 'duty' | 'route'>): string {
  return DUTY_TEXTS[duty] + ROUTE_TEXTS[route]
}

/** Returns a clause that says why a validator does not vote, unless the problem of its chain says more. */
export function explainMissingVote({ role, participation, problem }: ChainSummary): string {
  const { duty = 'voting' } = participation ?? {}
  return role === 'validator' && duty !== 'voting' && problem === null ? `; this node ${DUTY_TEXTS[duty]}` : ''
}
