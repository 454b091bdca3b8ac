// What `kairos doctor` says about a running journal.
import { kairos } from '../../../protocols/shared/advice.ts'
import { someOf } from '../../base/cli/text.ts'
import { bad, good, warning, type Finding } from '../../base/host/findings.ts'
import { MAX_JOURNALS } from './copies.ts'
import type { Journal } from './journal.ts'
import type { WitnessRow } from './schemas.ts'

const MAX_WAITING = 10_000

export const TOO_LARGE = warning(
  'journal limit',
  'the journals exceed journal.max_bytes, although they have been shortened',
  `raise journal.max_bytes, or begin a new journal with ${kairos('journal renew')}`,
)
export const FULL = warning(
  'witness',
  `this node follows ${MAX_JOURNALS} journals, and has no room for more`,
  'revoke the nodes that are gone for good, or add witnesses to the mesh, and full nodes to a cell with many light nodes',
)

export function checkWriting({ waiting, store }: Journal): Finding {
  return waiting < MAX_WAITING
    ? good('journal', `${store.size} entries`)
    : bad('journal', `${waiting} entries wait for the disk`, 'the disk is too slow: give the node one of its own')
}

export function checkRewritten(followed: readonly WitnessRow[]): Finding[] {
  const names = followed.filter(({ state }) => state === 'rewritten').map(({ name }) => name)
  if (names.length === 0) return []
  return [
    bad(
      'witness',
      `a journal of ${someOf(names)} was rewritten: its node signed two conflicting heads`,
      `ask its operator: the node was restored from an older copy, or its journal was changed; ${kairos('witness ls --json', '')} shows both heads`,
    ),
  ]
}
