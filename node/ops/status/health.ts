// The one verdict that `doctor`, `status` and the page give. It needs nothing of Node, so that the page can word it too.
import type { Finding } from '../../base/host/findings.ts'

export const HEALTH_STATES = ['good', 'watch', 'bad'] as const

export interface Health {
  /** It is `bad` exactly when `doctor` exits with code 5. */
  state: (typeof HEALTH_STATES)[number]
  /** The faults come before the warnings. */
  problems: Finding[]
  /** What would make the node safer, each in a few words. */
  tips: string[]
}

export const HEALTH_WORDS = { good: 'all is well', watch: 'nearly all is well', bad: 'something is wrong' } as const

export const isProblem = ({ ok, remedy, isAdvice, waitsFor }: Finding): boolean =>
  !ok || (remedy !== undefined && !isAdvice && waitsFor === undefined)

/** Returns a label and a text for a decision that is awaited. */
export function describeWaiting({ waitsFor, message, remedy = '' }: Finding): [label: string, text: string] {
  const sentence = `${remedy.charAt(0).toUpperCase()}${remedy.slice(1)}.`
  return [waitsFor === 'you' ? 'For you' : 'Waiting', `${message}. ${sentence}`]
}

export function judgeHealth(findings: readonly Finding[]): Health {
  const problems = findings.filter(isProblem).sort((a, b) => Number(a.ok) - Number(b.ok))
  const state = problems.length === 0 ? 'good' : problems[0]!.ok ? 'watch' : 'bad'
  return { state, problems, tips: [...new Set(findings.flatMap(({ tip }) => tip ?? []))] }
}
