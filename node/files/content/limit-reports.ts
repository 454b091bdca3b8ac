import { kairos } from '../../../protocols/shared/advice.ts'

const MAX_REPORTS = 5
const WINDOW_MS = 60_000

/** A lost pack or drive has thousands of blocks, whose reports would push all else out of the log. */
export function limitDamageReports(log: (text: string) => void, now = () => performance.now()): (text: string) => void {
  let [count, endMs] = [0, -Infinity]
  return (text) => {
    if (now() >= endMs) [count, endMs] = [0, now() + WINDOW_MS]
    if (++count < MAX_REPORTS) log(text)
    else if (count === MAX_REPORTS)
      log(`${text}; further blocks of this minute are only counted, see ${kairos('doctor')}`)
  }
}
