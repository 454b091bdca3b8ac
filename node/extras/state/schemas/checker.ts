import { codeOf } from '../../../../protocols/shared/errors.ts'
import { tooCostly, withDeadline } from './deadline.ts'
import type { BindingKind, Written } from './types.ts'
import { problemOfText, type Validator } from './validator.ts'
import { validatorOf, type Version } from './version.ts'

/** A check of fewer steps ends within milliseconds. It runs without a deadline, which would cost more than the check. */
const CHEAP_STEPS = 1_000_000
const CHECK_MS = 500
/** After a check was stopped, costly checks of that schema are refused for this long, so that the node stays responsive. */
const PAUSE_MS = 5000
const MAX_VALIDATORS = 256

export interface SchemaSource {
  bindings(): (readonly [target: string, name: string])[]
  /** The newest version of a bound schema. */
  version(name: string): Version
}

interface Check {
  name: string
  validator: Validator
  value: string | Uint8Array
}

/** Validates values against the newest version of the schema that is bound to their key. */
export class Checker {
  readonly #source: SchemaSource
  /** The longest prefix comes first. */
  #bindings: (readonly [target: string, name: string])[] | undefined
  readonly #validators = new Map<string, Validator>()
  readonly #pausedUntil = new Map<string, number>()

  constructor(source: SchemaSource) {
    this.#source = source
  }

  /** Call this when the agreed schemas or bindings have changed. */
  reset(): void {
    this.#bindings = undefined
    this.#validators.clear()
  }

  problems(kind: BindingKind, values: readonly Written[]): (string | undefined)[] {
    this.#bindings ??= this.#source.bindings().sort(([a], [b]) => b.length - a.length)
    const keys = values.map(({ key }) => (typeof key === 'string' ? key : Buffer.from(key).toString()))
    const checks = values.map(({ value }, at) => {
      const target = `${kind}:${keys[at]}`
      const name = this.#bindings!.find(([prefix]) => target.startsWith(prefix))?.[1]
      return name === undefined ? undefined : { name, validator: this.#validator(name), value }
    })
    return this.run(checks).map((problem, at) =>
      problem === undefined ? undefined : `${keys[at]} does not match the schema ${checks[at]!.name}: ${problem}`,
    )
  }

  /** All checks share one deadline. @throws {CodedError} E_SCHEMA_COSTLY */
  run(checks: readonly (Check | undefined)[]): (string | undefined)[] {
    const given = checks.filter((check) => check !== undefined)
    let running: Check | undefined
    const work = () => checks.map((check) => (running = check) && problemOfText(check.validator, check.value))
    if (given.reduce((sum, { validator, value }) => sum + validator.weight * value.length, 0) < CHEAP_STEPS)
      return work()
    const paused = given.find(({ name }) => (this.#pausedUntil.get(name) ?? 0) > performance.now())
    if (paused !== undefined) throw tooCostly(`a check against the schema ${paused.name} has just taken too long`)
    try {
      return withDeadline('checking the value against its schema', CHECK_MS, work)
    } catch (error) {
      if (codeOf(error) === 'E_SCHEMA_COSTLY' && running !== undefined) {
        this.#pausedUntil.set(running.name, performance.now() + PAUSE_MS)
        this.#validators.delete(running.name)
      }
      throw error
    }
  }

  #validator(name: string): Validator {
    const known = this.#validators.get(name)
    if (known !== undefined) return known
    if (this.#validators.size >= MAX_VALIDATORS) this.#validators.clear()
    for (const [paused, until] of this.#pausedUntil) if (until <= performance.now()) this.#pausedUntil.delete(paused)
    const validator = validatorOf(this.#source.version(name))
    this.#validators.set(name, validator)
    return validator
  }
}
