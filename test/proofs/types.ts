import type { Dice } from '../simulation/dice.ts'

export type Bounds = Readonly<Record<string, number>>

/** A step that the real code took. `view` is what the model's `VIEW` must be afterwards. */
export interface Event {
  readonly step: string
  readonly args: readonly number[]
  readonly view?: number | undefined
}

export type Note = (step: string, args?: readonly number[], view?: number) => void

/** The default export of a file in `runs`: one seeded run of the real code. */
export type Run = (dice: Dice, note: Note) => Promise<void>

/** A change to the product's source, made while the file is loaded. */
export interface Mutant {
  readonly file: string
  readonly from: string
  readonly to: string
}

export interface Model {
  readonly file: string
  readonly bounds: Bounds
  /** What `--large` raises. */
  readonly larger: Bounds
  /** What differs in the runs of the real code. */
  readonly traced?: Bounds
  /** What differs in the search for a run that never ends. A model without it is checked only for safety. */
  readonly liveness?: Bounds
  readonly seeds: number
}

/** What `record.ts` is asked to do. `cwd` holds the compiled model. */
export interface Job {
  readonly name: string
  readonly seeds: number
  readonly mutant?: Mutant
  readonly cwd: string
  readonly steps: readonly string[]
}

export interface Outcome {
  readonly events: number
  readonly taken: readonly string[]
  readonly rejected: { readonly where: string; readonly before: string } | undefined
}
