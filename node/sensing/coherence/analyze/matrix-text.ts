import { list, printable, table } from '../../../base/cli/text.ts'
import { omegaText } from '../../../base/cli/rhythm-text.ts'
import type { MatrixResult, Pair } from './matrix.ts'

/** A wider matrix does not fit a terminal; its strongest pairs say more. */
const MAX_PRINTED_COLUMNS = 8
const MAX_PAIR_ROWS = 20

/** The matrix for people, where it fits, and the strongest pairs. */
export function matrixText(result: MatrixResult): string {
  const { input, samples, blocks, omega, nEff, columns, matrix, pairs } = result
  const facts = list([
    ['input', input],
    ['samples', `${samples}`],
    ['compared', omega === null ? `${blocks} phases` : `${blocks} blocks at ${omegaText(omega)}`],
    ['N_eff', nEff.toFixed(1)],
    ['false alarm', 'at most the chance that noise alone shows such a |T|² in any pair'],
  ])
  const rows = matrix.map((row, at) => [columns[at] ?? '', ...row.map((value) => value.toFixed(3))])
  const fits = columns.length <= MAX_PRINTED_COLUMNS
  const whole = fits ? `${table(['|T|²', ...columns.map(printable)], rows)}\n` : ''
  const shown = pairs.slice(0, MAX_PAIR_ROWS).map(pairColumns)
  const left = pairs.length - shown.length
  const more = left === 0 ? '' : `… and ${left} weaker pairs, see --json\n`
  return `${facts}\n${whole}${table(['FIRST', 'SECOND', '|T|²', 'FALSE ALARM', 'SECOND AHEAD BY'], shown)}${more}`
}

function pairColumns({ columns, t, magnitudeSquared, falseAlarm }: Pair): string[] {
  const ahead = Math.atan2(t[1], t[0])
  return [
    ...columns,
    magnitudeSquared.toFixed(3),
    falseAlarm === 0 ? '0' : falseAlarm.toPrecision(2),
    `${ahead.toFixed(3)} rad`,
  ]
}
