import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import {
  bindings,
  droppedOf,
  MAX_VERSIONS,
  parts,
  schemaAdd,
  schemaAddDropping,
  schemaBind,
  schemaRemove,
  schemaUnbind,
  subjects,
} from './commands.ts'
import { whyUnreadable } from './compatibility.ts'
import { withDeadline } from './deadline.ts'
import type { Compatibility, SchemaRow } from './routes.ts'
import { decodeTarget, encodeTarget } from './targets.ts'
import { createVersion, pack, unpack, validatorOf, type Version } from './version.ts'

const COMPARE_MS = 2000

interface Proposal {
  name: string
  schema: unknown
  compatibility?: Compatibility
  bind?: string[]
}

/** Reads and changes the schemas in the cell's agreed state. */
export class Registry {
  readonly #cell: CellState

  constructor(cell: CellState) {
    this.#cell = cell
  }

  names(): string[] {
    return [...subjects.keys(this.#cell.tree)]
  }

  bindings(): (readonly [target: string, name: string])[] {
    return [...bindings.entries(this.#cell.tree)].map(([key, name]) => [decodeTarget(key), name])
  }

  /** @returns the CID of the newest version */
  newest(name: string): string {
    return this.#subject(name).versions.at(-1)!
  }

  /** @throws {CodedError} E_SCHEMA_UNKNOWN */
  row(name: string): SchemaRow {
    const { compatibility, versions } = this.#subject(name)
    const bound = [...bindings.entries(this.#cell.tree)].filter(([, to]) => to === name)
    const targets = bound.map(([key]) => decodeTarget(key))
    const version = droppedOf(this.#cell.tree, name) + versions.length
    return { name, version, cid: versions.at(-1)!, compatibility, versions, bindings: targets }
  }

  /** @param wanted - a number from 1 or a CID; the default is the newest version */
  version(name: string, wanted?: string): Version {
    const { versions } = this.#subject(name)
    const first = droppedOf(this.#cell.tree, name) + 1
    const cid =
      wanted === undefined ? versions.at(-1) : versions.find((one, at) => [one, `${first + at}`].includes(wanted))
    if (cid === undefined)
      throw new CodedError('E_SCHEMA_UNKNOWN', `the schema ${name} has no version ${wanted}`, {
        hint: `give a number from ${first} to ${first + versions.length - 1}, or a CID from ${kairos('schema ls --json')}`,
      })
    const stored = [...parts.entries(this.#cell.tree, undefined, `${name}/${cid}/`)]
    return unpack(cid, Buffer.concat(stored.map(([, part]) => part)))
  }

  /** Checks a new version against all earlier ones, because values that were written under any of them may still exist. */
  review({ name, schema, compatibility }: Proposal): { version: Version; mode: Compatibility; problem?: string } {
    const version = createVersion(schema, (cid) => this.#documentsOf(cid))
    // This refuses a schema that does not compile.
    validatorOf(version)
    const known = subjects.get(this.#cell.tree, name)
    const mode = compatibility ?? known?.compatibility ?? 'backward'
    if (known === undefined || mode === 'none' || known.versions.at(-1) === version.cid) return { version, mode }
    const first = droppedOf(this.#cell.tree, name) + 1
    const earlier = known.versions.map((cid) => this.version(name, cid).expanded)
    const problem = withDeadline('comparing the versions', COMPARE_MS, () => {
      for (const [at, old] of [...earlier.entries()].reverse()) {
        const backward = mode === 'forward' ? undefined : whyUnreadable(old, version.expanded)
        if (backward !== undefined) return `the new version cannot read values of version ${first + at}: ${backward}`
        const forward = mode === 'backward' ? undefined : whyUnreadable(version.expanded, old)
        if (forward !== undefined) return `version ${first + at} cannot read values of the new version: ${forward}`
      }
      return undefined
    })
    return { version, mode, ...(problem !== undefined && { problem }) }
  }

  async add(proposal: Proposal): Promise<void> {
    const { name } = proposal
    const bind = [...new Set((proposal.bind ?? []).map(encodeTarget))]
    const { version, mode, problem } = this.review(proposal)
    if (problem !== undefined)
      throw new CodedError('E_SCHEMA_INCOMPATIBLE', `${name} requires ${mode} compatibility, but ${problem}`, {
        hint: 'change the schema, give it another name, or add it with --compatibility none',
      })
    const versions = subjects.get(this.#cell.tree, name)?.versions ?? []
    const was = versions.at(-1) ?? null
    const isFull = was !== version.cid && versions.length >= MAX_VERSIONS
    for (const target of bind) this.#requireFree(target, name)
    const fields = { name, cid: version.cid, was, compatibility: mode, packed: pack(version), bind }
    await this.#cell.submit(requestOf(isFull ? schemaAddDropping : schemaAdd, fields))
  }

  async bind(name: string, given: string): Promise<void> {
    const target = encodeTarget(given)
    this.#subject(name)
    this.#requireFree(target, name)
    await this.#cell.submit(requestOf(schemaBind, { name, target }))
  }

  async unbind(name: string, given: string): Promise<void> {
    const target = encodeTarget(given)
    if (bindings.get(this.#cell.tree, target) !== name)
      throw new CodedError('E_SCHEMA_UNKNOWN', `${name} is not bound to ${given}`, {
        hint: `see ${kairos('schema ls')}`,
      })
    await this.#cell.submit(requestOf(schemaUnbind, { name, target }))
  }

  async remove(name: string): Promise<void> {
    const [target] = this.row(name).bindings
    if (target !== undefined)
      throw new CodedError('E_SCHEMA_BOUND', `${name} is bound to ${target}`, {
        hint: `run ${kairos(`schema unbind ${name} ${target}`)} first`,
      })
    await this.#cell.submit(requestOf(schemaRemove, { name }))
  }

  #subject(name: string): { compatibility: Compatibility; versions: string[] } {
    const found = subjects.get(this.#cell.tree, name)
    if (found !== undefined) return found
    throw new CodedError('E_SCHEMA_UNKNOWN', `the cell has no schema ${name}`, { hint: `see ${kairos('schema ls')}` })
  }

  #requireFree(target: string, name: string): void {
    const other = bindings.get(this.#cell.tree, target) ?? name
    if (other !== name)
      throw new CodedError('E_SCHEMA_BOUND', `${decodeTarget(target)} is bound to the schema ${other}`, {
        hint: `run ${kairos(`schema unbind ${other} ${decodeTarget(target)}`)} first`,
      })
  }

  #documentsOf(cid: string): Version['documents'] | undefined {
    for (const [name, { versions }] of subjects.entries(this.#cell.tree))
      if (versions.includes(cid)) return this.version(name, cid).documents
    return undefined
  }
}
