import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { realpath, stat } from 'node:fs/promises'
import { isAbsolute } from 'node:path'
import * as dagCbor from '@ipld/dag-cbor'
import { execute } from '../../../../consensus/cell-state/index.ts'
import type { Settings } from './formats.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import { budgetConfirm, budgets, budgetSet, generationIn, isAffordable, type Cost } from './commands.ts'
import { decodeText, Faults, readTable } from './csv.ts'
import { USED_KEY } from './feature.ts'
import type { addData, DataSet } from './routes.ts'
import { Slices } from './slices.ts'

const MAX_FILE_BYTES = 128 * 1024 * 1024
const NOTHING: Cost = { epsilon: 0, delta: 0 }

/** Paths and hashes stay on this node. The cell agrees only on the name and the budget. */
interface Local {
  path: string
  digest: string
  rows: number
  limit: Cost | null
  generation: string
  isRemoved: boolean
}

/** Rounds up, but not because of the binary representation of a decimal. */
const unitsOf = (value: number, scale: number): number => Math.ceil(Number((value * scale).toPrecision(13)))
export const costOf = (epsilon: number, delta: number): Cost => ({
  epsilon: unitsOf(epsilon, 1e6),
  delta: unitsOf(delta, 1e12),
})
export const priceOf = ({ epsilon, delta }: Settings): Cost | null =>
  epsilon === 'none' ? null : costOf(epsilon, delta)
export const privacyOf = ({ epsilon, delta }: Cost) => ({ epsilon: epsilon / 1e6, delta: delta / 1e12 })

export interface DataFile {
  bytes: Uint8Array
  digest: string
}

async function readData(path: string): Promise<DataFile> {
  const refuse = (fault: string, hint: string) => new CodedError('E_DATA_MALFORMED', `the data file ${fault}`, { hint })
  try {
    const found = await stat(path)
    if (!found.isFile()) throw refuse('is not a regular file', 'give the path of a CSV file')
    if (found.size > MAX_FILE_BYTES) throw refuse('is larger than 128 MiB', 'use fewer rows or columns')
    const [hash, chunks] = [createHash('sha256'), [] as Buffer[]]
    for await (const chunk of createReadStream(path, { end: MAX_FILE_BYTES })) {
      hash.update(chunk)
      chunks.push(chunk)
    }
    return { bytes: Buffer.concat(chunks), digest: hash.digest('hex') }
  } catch (error) {
    if (error instanceof CodedError) throw error
    const fault = codeOf(error) === 'ENOENT' ? 'does not exist' : `cannot be read (${codeOf(error)})`
    throw refuse(fault, 'it must be on the node’s machine, and readable for the node’s user')
  }
}

async function countRows({ bytes }: DataFile, signal: AbortSignal): Promise<number> {
  const { header, rows } = readTable(decodeText(bytes))
  const [faults, slices] = [new Faults(), new Slices(signal)]
  let count = 0
  for (const row of rows) {
    if (!faults.hasWrongWidth(row, header)) count++
    if (slices.isDue()) await slices.rest()
  }
  faults.throwIfAny()
  if (count === 0) throw new CodedError('E_DATA_MALFORMED', 'the file has a header but no rows')
  return count
}

/** The data sets of this node, and the budgets that its cell keeps for them. */
export class DataSets {
  readonly #local = new Map<string, Local>()
  readonly #store: Sublevel
  readonly #cell: CellState
  readonly #chargedTo: (name: string) => Cost

  /** @param chargedTo - the charges that this node remembers, which a restore may have taken from the cell's state */
  constructor(store: Sublevel, cell: CellState, chargedTo: (name: string) => Cost) {
    this.#store = store
    this.#cell = cell
    this.#chargedTo = chargedTo
  }

  async load(): Promise<void> {
    for await (const [key, value] of this.#store.entries({ gt: 'data/', lt: 'data0' }))
      this.#local.set(Buffer.from(key).toString().slice('data/'.length), dagCbor.decode(value))
  }

  list(): DataSet[] {
    const names = new Set([...this.#local.keys(), ...budgets.keys(this.#cell.tree)])
    return [...names]
      .filter((name) => this.#local.get(name)?.isRemoved !== true)
      .sort()
      .map((name) => this.show(name))
  }

  show(name: string): DataSet {
    const { limit, spent, isExposed, generation } = this.#budget(name)
    const { path = null, rows = null } = this.#local.get(name) ?? {}
    // Another node of the cell may have confirmed or added the budget without knowing this node's plans.
    const known = this.#chargedTo(name)
    const isUnderstated = known.epsilon > spent.epsilon || known.delta > spent.delta
    const isFrozen = isUnderstated || generation !== generationIn(this.#cell.tree)
    return { name, path, rows, budget: limit && privacyOf(limit), spent: privacyOf(spent), isExposed, isFrozen }
  }

  async add({ name, path: given, budget, delta }: ParamsOf<typeof addData>, signal: AbortSignal): Promise<DataSet> {
    if (!isAbsolute(given)) throw new CodedError('E_INVALID_INPUT', 'the path must be absolute')
    const file = await readData(given)
    const [rows, path] = [await countRows(file, signal), await realpath(given)]
    await this.#cell.read()
    for (const [other, known] of this.#local) {
      if (other === name || (known.path !== path && known.digest !== file.digest)) continue
      if (known.isRemoved && this.#budget(other).spent.epsilon === 0) continue
      throw new CodedError('E_INVALID_INPUT', `this file already has a budget under the name ${other}`, {
        hint: `add it as ${other}, because a second name would give the same rows a second budget`,
      })
    }
    const limit = budget === null ? null : costOf(budget, delta)
    const generation = this.#local.get(name)?.generation ?? generationIn(this.#cell.tree)
    await execute(this.#cell, budgetSet, { data: name, limit, generation })
    await this.#put(name, { path, digest: file.digest, rows, limit, generation, isRemoved: false })
    return this.show(name)
  }

  async remove(name: string): Promise<void> {
    await this.#put(name, { ...this.#own(name), isRemoved: true })
  }

  async confirm(name: string, stated: Cost): Promise<DataSet> {
    await this.#cell.read()
    const known = this.#chargedTo(name)
    const { limit, spent, generation } = this.#budget(name)
    const least = Math.max(spent.epsilon, known.epsilon)
    if (stated.epsilon < least)
      throw new CodedError('E_INVALID_INPUT', `${name} is known to have spent ε = ${least / 1e6}`, {
        hint: 'give at least that with --spent',
      })
    if (budgets.get(this.#cell.tree, name) === undefined)
      await execute(this.#cell, budgetSet, { data: name, limit, generation })
    const delta = Math.max(stated.delta, known.delta)
    await execute(this.#cell, budgetConfirm, { data: name, spent: { epsilon: stated.epsilon, delta } })
    return this.show(name)
  }

  /** Explains a refusal early. The agreed command makes the decision. */
  requireBudget(name: string, price: Cost | null): void {
    this.#own(name)
    const { limit, spent } = this.#budget(name)
    if (this.show(name).isFrozen)
      throw new CodedError(
        'E_BUDGET_FROZEN',
        `the budget of ${name} is frozen, because the cell was restored or recovered`,
        {
          hint: `add up what its plans have spent, then run ${kairos(`data confirm ${name} --spent EPSILON`)}`,
        },
      )
    if (isAffordable(limit, spent, price)) return
    if (price === null)
      throw new CodedError('E_BUDGET_SPENT', `the plan has no differential privacy, and ${name} has a budget`, {
        hint: `if its rows need no protection, run ${kairos(`data add ${name} FILE --budget unlimited`)}`,
      })
    const left = {
      epsilon: Math.max(0, limit!.epsilon - spent.epsilon),
      delta: Math.max(0, limit!.delta - spent.delta),
    }
    const text = (cost: Cost): string => `ε = ${privacyOf(cost).epsilon}, δ = ${privacyOf(cost).delta}`
    throw new CodedError('E_BUDGET_SPENT', `the plan costs ${text(price)}, and ${name} has ${text(left)} left`, {
      hint: `ask for a cheaper plan, or raise the budget with ${kairos('data add')}`,
    })
  }

  /** A plan that is running may still read a data set that was removed. */
  read(name: string): Promise<DataFile> {
    return readData((this.#local.get(name) ?? this.#own(name)).path)
  }

  #own(name: string): Local {
    const local = this.#local.get(name)
    if (local !== undefined && !local.isRemoved) return local
    throw new CodedError('E_DATA_UNKNOWN', `this node has no data set ${name}`, {
      hint: `see ${kairos('data ls')}, or add it with ${kairos('data add')}`,
    })
  }

  /** A data set that was added after the backup has no agreed budget after a restore. */
  #budget(name: string) {
    const agreed = budgets.get(this.#cell.tree, name)
    if (agreed !== undefined) return agreed
    const { limit, generation } = this.#local.get(name) ?? this.#own(name)
    return { limit, generation, spent: NOTHING, isExposed: false }
  }

  async #put(name: string, local: Local): Promise<void> {
    await this.#store.batch([
      { type: 'put', key: `data/${name}`, value: dagCbor.encode(local) },
      { type: 'put', key: USED_KEY, value: Uint8Array.of(1) },
    ])
    this.#local.set(name, local)
  }
}
