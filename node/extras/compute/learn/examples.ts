import { widthOf, type Settings } from './formats.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { NUMBER, type Row } from '../../../base/text/csv.ts'
import { Faults, readTable } from './csv.ts'
import type { Slices } from './slices.ts'
import type { Example } from './softmax.ts'

/** Scaled inputs are limited to this size, so that no score overflows. */
const MAX_INPUT = 1e6
const MAX_VALUES = 2 ** 26

export type Inputs = Pick<Settings, 'label' | 'classes' | 'columns' | 'embed' | 'center' | 'scale'>
export type Embed = (model: string, text: string) => Promise<ArrayLike<number>>

const malformed = (message: string, hint: string) => new CodedError('E_DATA_MALFORMED', message, { hint })
const folded = (text: string): string => text.normalize().trim().toLowerCase()

/** Finds a name as it is written, or else regardless of case if that leaves no doubt. Returns −1 for no match. */
function finderOf(names: readonly string[]): (name: string) => number {
  const [exact, loose] = [new Map<string, number>(), new Map<string, number>()]
  for (const [at, name] of names.entries()) {
    exact.set(name, exact.has(name) ? -1 : at)
    loose.set(folded(name), loose.has(folded(name)) ? -1 : at)
  }
  return (name) => exact.get(name) ?? loose.get(folded(name)) ?? -1
}

/** Reads the numbers of one file. A decimal comma is accepted if the file never uses a point and it leaves no doubt. */
class Numbers {
  readonly #delimiter: string
  #mark: string | undefined

  constructor(delimiter: string) {
    this.#delimiter = delimiter
  }

  /** Returns the number, or what is wrong with it. */
  read(cell: string): number | string {
    if (cell === '') return 'is empty'
    const text = cell.replace('−', '-').replace(',', '.')
    if (!NUMBER.test(text) || !Number.isFinite(Number(text))) return 'is not a number'
    const mark = cell.includes(',') ? ',' : cell.includes('.') ? '.' : undefined
    if (mark === ',' && this.#delimiter !== ';' && /^[+-]?[1-9]\d{0,2},\d{3}$/.test(cell))
      return 'has a comma that may separate thousands or decimals'
    if (mark !== undefined && (this.#mark ??= mark) !== mark) return `has another decimal mark than earlier rows`
    return Number(text)
  }
}

function scaled(values: ArrayLike<number>, { center, scale }: Inputs): Float32Array {
  const of = (given: number | number[], at: number): number => (typeof given === 'number' ? given : given[at]!)
  const inputs = new Float32Array(values.length + 1).fill(1)
  for (let at = 0; at < values.length; at++)
    inputs[at] = Math.max(-MAX_INPUT, Math.min(MAX_INPUT, (values[at]! - of(center, at)) / of(scale, at)))
  return inputs
}

interface Reading {
  /** Training needs the class of every row. A prediction uses it only to measure accuracy. */
  needsLabel: boolean
  embed: Embed
  slices: Slices
}

/** Turns CSV into examples. @throws {CodedError} E_DATA_MALFORMED with the lines of the first malformed rows */
export async function readExamples(text: string, plan: Inputs, reading: Reading): Promise<Example[]> {
  const { needsLabel, embed, slices } = reading
  const { header, delimiter, rows } = readTable(text)
  const [placeOf, classOf] = [finderOf(header), finderOf(plan.classes!)]
  const names = plan.columns ?? [plan.embed!.column]
  const missing = [...names, ...(needsLabel ? [plan.label!] : [])].filter((name) => placeOf(name) < 0)
  if (missing.length > 0)
    throw malformed(
      `the header lacks or repeats ${missing.length} of the needed columns: ${missing.slice(0, 8).join(', ')}`,
      'the first line must name the columns',
    )
  const [places, labelAt] = [names.map(placeOf), placeOf(plan.label!)]
  const [faults, numbers] = [new Faults(), new Numbers(delimiter)]

  async function valuesOf({ line, cells }: Row): Promise<ArrayLike<number> | undefined> {
    if (plan.embed !== undefined && cells[places[0]!] !== '') return embedRow(embed, plan, line, cells[places[0]!]!)
    const values = places.map((at) => numbers.read(cells[at]!))
    const wrong = values.findIndex((value) => typeof value === 'string')
    if (wrong < 0) return values as number[]
    return void faults.add(line, `${names[wrong]} ${values[wrong]}`)
  }

  const examples: Example[] = []
  for (const row of rows) {
    if (slices.isDue()) await slices.rest()
    if (faults.hasWrongWidth(row, header)) continue
    const given = row.cells[labelAt] ?? ''
    // A spreadsheet may save the class 3 as 3.0.
    const label = classOf(given) >= 0 ? classOf(given) : classOf(given.replace(/(?<=^-?\d+)[.,]0+$/, ''))
    if (label < 0 && needsLabel) faults.add(row.line, `${plan.label} is not one of the plan's classes`)
    const values = await valuesOf(row)
    if (values !== undefined) examples.push({ line: row.line, inputs: scaled(values, plan), label })
    if (examples.length * (widthOf(plan) + 32) > MAX_VALUES)
      throw malformed(`the data set reaches its limit of 256 MiB at line ${row.line}`, 'use fewer rows')
  }
  faults.throwIfAny()
  return examples
}

async function embedRow(embed: Embed, plan: Inputs, line: number, text: string): Promise<ArrayLike<number>> {
  const { model, dimensions } = plan.embed!
  const values = await embed(model, text).catch((error: unknown) => {
    if (!(error instanceof CodedError)) throw error
    throw new CodedError(error.code, `line ${line}: ${error.message}`, { hint: error.hint })
  })
  if (values.length === dimensions) return values
  throw malformed(
    `${model} gives ${values.length} dimensions, not ${dimensions}`,
    'use the embedding model that the plan was written for',
  )
}
