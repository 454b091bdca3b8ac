import { canonicalJson } from '../../../../protocols/shared/canonical-json.ts'
import type { Verdict } from './routes.ts'

const MAX_TALLY = 20

/**
 * Reduces the answers of a collective. A majority and a median need more than half of all who were asked, so that a few
 * members cannot decide while the others are missing.
 *
 * @param answers - for `first` in the order of their arrival
 */
export function reduce(
  vote: Verdict['vote'],
  answers: readonly unknown[],
  asked: number,
): Pick<Verdict, 'isDecided' | 'answer' | 'votes' | 'tally'> {
  const tally = [...Map.groupBy(answers, (answer) => canonicalJson(answer)).values()]
    .map((equal) => ({ answer: equal[0], votes: equal.length }))
    .sort((a, b) => b.votes - a.votes)
    .slice(0, MAX_TALLY)
  const result = (isDecided: boolean, answer: unknown, votes: number) => ({
    isDecided,
    answer: isDecided ? answer : null,
    votes,
    tally,
  })
  if (vote === 'all') return result(answers.length === asked, answers, answers.length)
  if (vote === 'first') return result(answers.length > 0, answers[0], Math.min(1, answers.length))
  if (vote === 'majority') return result(2 * (tally[0]?.votes ?? 0) > asked, tally[0]?.answer, tally[0]?.votes ?? 0)
  const numbers = answers.filter((answer) => typeof answer === 'number').sort((a, b) => a - b)
  const median = numbers[(numbers.length - 1) >> 1]! / 2 + numbers[numbers.length >> 1]! / 2
  return result(2 * numbers.length > asked, median, numbers.length)
}
