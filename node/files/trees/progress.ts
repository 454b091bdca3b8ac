import { humanSize } from '../../base/cli/text.ts'

/** How far one step of the work on a tree has come. */
export interface TreeProgress {
  /** `list` and `scan` count stored and local entries, `diff` counts differences, and the others count bytes. */
  step: 'list' | 'scan' | 'diff' | 'compare' | 'send' | 'receive'
  done: number
  /** Present where the end is known. */
  total?: number
}

export function progressText({ step, done, total }: TreeProgress): string {
  const size = `${humanSize(done)}${total === undefined ? '' : ` of ${humanSize(total)}`}`
  return {
    list: `listed ${done} entries`,
    scan: `looked at ${done} entries`,
    diff: `found ${done} differences`,
    compare: `compared ${size}`,
    send: `added ${size}`,
    receive: `received ${size}`,
  }[step]
}
