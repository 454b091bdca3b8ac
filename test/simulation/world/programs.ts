/** The programs that a world can run besides the product: each is the product with a few changes of its sources. */
import { buildProgram } from '../system/index.ts'
import { SCALED } from './aged.ts'
import { MUTANTS } from './mutants.ts'

const VARIANTS = { aged: { changes: SCALED }, ...MUTANTS }
const scripts = new Map<string | undefined, Promise<string>>()

/** @returns the path of the program's script */
export function buildNamedProgram(name?: string): Promise<string> {
  if (name !== undefined && !Object.hasOwn(VARIANTS, name))
    throw new RangeError(`There is no program "${name}". The programs are ${Object.keys(VARIANTS).join(', ')}.`)
  if (!scripts.has(name)) scripts.set(name, buildProgram(name && { name, changes: VARIANTS[name].changes }))
  return scripts.get(name)!
}

/** Every fourth seed runs with the limits of an old mesh. */
export function drawProgram(seed: number): string | undefined {
  return seed % 4 === 0 ? 'aged' : undefined
}
