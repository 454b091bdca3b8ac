import type { Fields, Log } from './log.ts'

const WINDOW_MS = 600_000
/** Within one window, further subjects are counted together. */
const MAX_SUBJECTS = 32
const OTHERS = ''

type Line = [level: 'info' | 'warn', text: string, fields?: Fields]

/** @param subject - what the line is about, such as a peer */
export type CountingLog = (subject: string, ...line: Line) => void

/**
 * Writes the first lines about each subject, and counts the others, so that neither one peer nor thousands can flood the log.
 * After ten minutes, one line gives the count and the last of them.
 */
export function countingLog(log: Pick<Log, 'info' | 'warn'>, linesOfSubject = 1): CountingLog {
  const subjects = new Map<string, { unwritten: number; last: Line }>()
  function sumUp(): void {
    for (const {
      unwritten,
      last: [level, text, fields],
    } of subjects.values())
      if (unwritten > 0)
        log[level](`${unwritten} more like this in 10 minutes; the last: ${text}`, { ...fields, count: unwritten })
    subjects.clear()
  }
  return (given, ...line) => {
    if (subjects.size === 0) setTimeout(sumUp, WINDOW_MS).unref()
    const subject = subjects.has(given) || subjects.size < MAX_SUBJECTS ? given : OTHERS
    const unwritten = (subjects.get(subject)?.unwritten ?? -linesOfSubject) + 1
    subjects.set(subject, { unwritten, last: line })
    if (unwritten <= 0) log[line[0]](line[1], line[2])
  }
}
