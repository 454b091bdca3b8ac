import { createHash } from 'node:crypto'
import { CID } from 'multiformats/cid'
import { create as createDigest } from 'multiformats/hashes/digest'
import type { z } from 'zod'
import { elsewhere, suggest } from '../shared/advice.ts'
import { CodedError, messageOf } from '../shared/errors.ts'
import { foundersSchema, genesisCodec, genesisSchema } from './codec.ts'
import {
  DEFAULT_COLLAPSE_THRESHOLD,
  DEFAULT_EPOCH_MS,
  DEFAULT_OMEGA,
  MAX_GENESIS_TEXT_CHARS,
  MAX_TOTAL_WEIGHT,
} from './constants.ts'
import { strictKeyFrom } from './keys.ts'
import type { Founder, Genesis, GenesisOperator, Member } from './types.ts'

const DAG_CBOR = 0x71
const SHA2_256 = 0x12
/** With fewer operators, at least one holds a third of the weight or more. */
const OPERATORS_TO_TOLERATE_ONE = 4
const DEFAULT_IDLE_EPOCH_MS = 300_000

export interface GenesisOptions {
  name: string
  /** Unix milliseconds; the current time by default. */
  created?: number
  /** The default is `auto`. */
  reference?: Genesis['reference']
  omega?: number
  collapseThreshold?: number
  epochMs?: number
  /** The default is five minutes, or ten times `epochMs` if that is longer. */
  idleEpochMs?: number
  /** Keyed by cell. An operator that is not listed is named after its cell and has weight 1. */
  operators?: Record<string, { name?: string; weight?: number }>
}

/**
 * Writes a genesis from the public entries of its founders: those of one cell are one operator.
 * The order of the entries does not matter: equal entries and options give an equal mesh id.
 *
 * @throws {CodedError} E_GENESIS_INVALID, E_KEY_WEAK
 */
export function createGenesis(entries: readonly Founder[], options: GenesisOptions): Genesis {
  const founders = checked(foundersSchema, entries)
  const cells = [...new Set(founders.map(({ cell }) => cell))].sort()
  const stray = Object.keys(options.operators ?? {}).find((cell) => !cells.includes(cell))
  if (stray !== undefined) throw invalid(`operators names the cell ${stray}, which has no founder`)
  const { epochMs = DEFAULT_EPOCH_MS } = options
  const genesis = parseGenesis({
    version: 4,
    name: options.name,
    created: options.created ?? Date.now(),
    reference: options.reference ?? 'auto',
    omega: options.omega ?? DEFAULT_OMEGA,
    collapseThreshold: options.collapseThreshold ?? DEFAULT_COLLAPSE_THRESHOLD,
    epochMs,
    idleEpochMs: options.idleEpochMs ?? defaultIdleEpochMs(epochMs),
    operators: cells.map((cell) => ({
      name: options.operators?.[cell]?.name ?? cell,
      cell,
      weight: options.operators?.[cell]?.weight ?? 1,
      founders: founders
        .filter((founder) => founder.cell === cell)
        .map(({ peerId, name, role }) => ({ peerId, name, role }))
        .sort((a, b) => (a.peerId < b.peerId ? -1 : 1)),
    })),
  })
  // Only a new genesis is refused for this, and names keep their bytes: a mesh that exists keeps its id, and still opens.
  requireUnique(
    'operator name',
    genesis.operators.map(({ name }) => name.normalize('NFKC')),
  )
  requireUnique(
    'founder name',
    founders.map(({ name }) => name.normalize('NFKC')),
  )
  return genesis
}

/**
 * @param json - the text of a genesis file, or what it parses to, or the output of `kairos genesis show --json`
 * @throws {CodedError} E_GENESIS_INVALID with what is wrong and where, E_KEY_WEAK
 */
export function parseGenesis(json: unknown): Genesis {
  const genesis = checked(genesisSchema, shown(typeof json === 'string' ? parseText(json) : json))
  checkGenesis(genesis)
  return genesis
}

function shown(json: unknown): unknown {
  return json !== null && typeof json === 'object' && 'meshId' in json && 'genesis' in json ? json.genesis : json
}

/** Caches the mesh id, which every connection needs. A member's genesis is always the same object. */
const meshIds = new WeakMap<Genesis, string>()

/** @returns the mesh id: CIDv1 (dag-cbor, sha2-256, base32) of the document's canonical bytes */
export function meshIdOf(genesis: Genesis): string {
  const known = meshIds.get(genesis)
  if (known !== undefined) return known
  const hash = createHash('sha256').update(genesisCodec.encode(genesis)).digest()
  const id = CID.createV1(DAG_CBOR, createDigest(SHA2_256, hash)).toString()
  meshIds.set(genesis, id)
  return id
}

/** The reference that the founders chose. An early genesis cannot tell their choice from the default of its time. */
export function foundingReference({ reference, open, version }: Genesis): NonNullable<Genesis['reference']> {
  return reference ?? (open === true && version >= 2 ? 'auto' : 'oscillator')
}

export function defaultIdleEpochMs(epochMs: number): number {
  return Math.max(DEFAULT_IDLE_EPOCH_MS, 10 * epochMs)
}

/** @returns the founder with this peer id as a member: full ones have both rights */
export function founderOf(genesis: Genesis, peerId: string): Member | undefined {
  for (const operator of genesis.operators) {
    const founder = operator.founders.find((each) => each.peerId === peerId)
    if (founder !== undefined) return asMember(founder, operator)
  }
  return undefined
}

export function foundersOf(genesis: Genesis): Member[] {
  return genesis.operators.flatMap((operator) => operator.founders.map((founder) => asMember(founder, operator)))
}

/**
 * @returns how many operators may lie before they hold a third of the weight, the heaviest first;
 *   0 with fewer than four operators
 */
export function toleratedFaults({ operators }: { operators: readonly { weight: number }[] }): number {
  const weights = operators.map(({ weight }) => weight).sort((a, b) => b - a)
  const total = sum(weights)
  let lying = 0
  const faulty = weights.findIndex((weight) => (lying += weight) * 3 >= total)
  return Math.max(faulty, 0)
}

function checkGenesis(genesis: Genesis): void {
  const { operators, version, epochMs, idleEpochMs } = genesis
  if (idleEpochMs !== undefined && version < 3) throw invalid(`version ${version} has no field idleEpochMs`)
  const [needed, other] = version < 4 ? (['open', 'reference'] as const) : (['reference', 'open'] as const)
  if (!(needed in genesis) || other in genesis)
    throw invalid(`version ${version} needs the field ${needed}, and has no field ${other}`)
  if (idleEpochMs !== undefined && idleEpochMs < epochMs)
    throw invalid(`the idle epoch of ${idleEpochMs} ms is shorter than the epoch of ${epochMs} ms`)
  const founders = operators.flatMap((operator) => operator.founders)
  requireUnique(
    'operator name',
    operators.map(({ name }) => name),
  )
  requireUnique(
    'cell',
    operators.map(({ cell }) => cell),
  )
  requireUnique(
    'founder name',
    founders.map(({ name }) => name),
  )
  requireUnique(
    'key',
    founders.map(({ peerId }) => peerId),
  )
  founders.forEach(({ peerId }) => strictKeyFrom(peerId))
  const total = sum(operators.map(({ weight }) => weight))
  if (total >= MAX_TOTAL_WEIGHT) throw invalid(`the weights add up to ${total}, the limit is 2^33 - 1`)
  for (const { name, weight, founders } of operators) {
    if (!founders.some(({ role }) => role === 'full')) {
      throw invalid(`the operator ${name} has no full node, so nobody could vote or invite for its cell`)
    }
    if (operators.length >= OPERATORS_TO_TOLERATE_ONE && weight * 3 >= total) {
      throw invalid(
        `the operator ${name} has weight ${weight} of ${total}, which is a third or more, so it alone could stop the mesh`,
      )
    }
  }
  try {
    genesisCodec.encode(genesis)
  } catch (cause) {
    throw invalid(messageOf(cause), cause)
  }
}

function asMember(founder: GenesisOperator['founders'][number], { cell }: GenesisOperator): Member {
  return { ...founder, cell, rights: founder.role === 'full' ? ['issue', 'found'] : [] }
}

function checked<T>(schema: z.ZodType<T>, value: unknown): T {
  const parsed = schema.safeParse(value, { jitless: true })
  if (parsed.success) return parsed.data
  const issue = parsed.error.issues[0]
  throw invalid(`${issue?.path.join('.') ?? ''} ${issue?.message ?? 'is not valid'}`.trim())
}

function parseText(text: string): unknown {
  if (text.length > MAX_GENESIS_TEXT_CHARS)
    throw invalid(`${text.length} characters, the limit is ${MAX_GENESIS_TEXT_CHARS}`)
  try {
    return JSON.parse(text)
  } catch (cause) {
    throw invalid(`not JSON: ${messageOf(cause)}`, cause)
  }
}

function requireUnique(what: string, values: string[]): void {
  const twice = values.find((value, index) => values.indexOf(value) !== index)
  if (twice !== undefined) throw invalid(`the ${what} ${twice} appears twice`)
}

function sum(weights: number[]): number {
  return weights.reduce((total, weight) => total + weight, 0)
}

function invalid(message: string, cause?: unknown): CodedError {
  return new CodedError('E_GENESIS_INVALID', `genesis: ${message}`, {
    hint: suggest`compare with the output of ${elsewhere('genesis create')}; every member must hold the same file`,
    cause,
  })
}
