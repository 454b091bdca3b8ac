import { kairos } from '../../../../protocols/shared/advice.ts'
import { narrowTable } from '../../../base/cli/narrow.ts'
import { list, printable, someOf } from '../../../base/cli/text.ts'
import type { FailedMotion } from '../schemas.ts'
import { share } from '../text.ts'
import type { MotionDocument } from '../types.ts'

type Pair = [label: string, value: string]

const HEADER = ['MOTION', 'STATE', 'YES', 'NO', 'AWAITS', 'OPEN UNTIL', 'CHANGE']
const ENDS = {
  defeated: 'defeated, because it can no longer get more than two thirds of the votes',
  withdrawn: 'withdrawn',
  lapsed: 'lapsed',
}

/** People are shown this many characters of a motion's id, which is enough to identify it. */
export const shortId = (id: string): string => id.slice(0, 12)

export function formatDeadline({ deadline, expires }: Pick<MotionDocument, 'deadline' | 'expires'>): string {
  return deadline === null ? `epoch ${expires}` : `${deadline.slice(0, 16).replace('T', ' ')} UTC`
}

export function motionsText(motions: MotionDocument[], width?: number): string {
  const rows = motions.map((motion) => {
    const { id, state, yes, no, awaited, text } = motion
    const open = state === 'open' ? [someOf(awaited), formatDeadline(motion)] : ['-', '-']
    return [shortId(id), state, share(yes, 1), share(no, 1), ...open, text]
  })
  return narrowTable(HEADER, rows, width, { drop: ['NO', 'YES', 'AWAITS'] })
}

export const failedText = ({ id, state, text }: FailedMotion): string => `${shortId(id)} ${state}: ${printable(text)}\n`

export function motionText(motion: MotionDocument): string {
  const { id, text, state, yes, no, holdsFrom, opened, by, awaited } = motion
  const states = {
    ...ENDS,
    carried: `carried, holds from epoch ${holdsFrom}`,
    open: `open until ${formatDeadline(motion)}`,
  }
  const next = `it waits for ${printable(someOf(awaited))} to run ${kairos(`validator vote ${shortId(id)}`)}`
  return list([
    ['motion', id],
    ['change', printable(text)],
    ...documentPairs(motion),
    ['moved by', `${printable(by)} in epoch ${opened}`],
    ['state', states[state]],
    ['votes', `${share(yes, 1)} for, ${share(no, 1)} against; more than two thirds carry it`],
    ...(state === 'open' ? [['next', next] as Pair] : []),
  ])
}

/** A resolution that the text describes in words has no document to read. */
function documentPairs({ change, text }: MotionDocument): Pair[] {
  if (change.type !== 'resolution' || change.document === null || !text.includes(change.document)) return []
  return [['read it', kairos(`get ${change.document}`, '')]]
}
