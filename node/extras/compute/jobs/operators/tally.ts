import type { End } from '../commands.ts'

export interface Ballot {
  cell: string
  result: string
  runtime?: string | undefined
}

/**
 * Decides a checked job. `agree` is more than half of the operators, so at most one result can reach it.
 *
 * @param absent - why cells have no vote
 */
export function tally(ballots: readonly Ballot[], agree: number, absent: readonly string[]): End {
  const groups = [...Map.groupBy(ballots, ({ result }) => result)].sort(([, a], [, b]) => b.length - a.length)
  const [[result, winners] = ['', []], ...others] = groups
  const isMixed = others.length > 0 && new Set(ballots.map(({ runtime }) => runtime)).size > 1
  const names = (group: readonly Ballot[]): string =>
    group
      .map(({ cell, runtime }) => (isMixed && runtime !== undefined ? `${cell} (${runtime})` : cell))
      .sort()
      .join(', ')
  if (winners.length >= agree) {
    const dissent =
      others.length === 0 ? '' : `; a different result came from ${names(others.flatMap(([, group]) => group))}`
    return { state: 'done', result, message: `${winners.length} operators agree: ${names(winners)}${dissent}` }
  }
  if (others.length > 0) {
    const message = `the operators disagree: ${groups.map(([, group]) => names(group)).join(' against ')}`
    return { state: 'disputed', cause: 'disputed', message }
  }
  const message = `${agree} operators must agree, but only ${ballots.length} voted: ${absent.join('; ')}`
  return { state: 'failed', cause: 'operators', message }
}
