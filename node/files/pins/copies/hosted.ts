// The copies of a cell's pins at other operators. The status of a pin shows them, and the feature `hosting` keeps them.
import { z } from 'zod'
import {
  defineFeatureMap,
  isUnconfirmed,
  storedClaims,
  type AgreedPin,
  type Opening,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import type { HostedCopy } from '../hosted-copies.ts'

const count = z.int().min(0)
const text = z.string().max(512)

export const reportSchema = z.strictObject({
  state: z.enum(['fetching', 'held', 'full', 'refused', 'unreachable', 'failed']),
  message: text,
  since: count,
  provenAt: count.nullable(),
  fault: z.strictObject({ at: count, message: text }).nullable(),
})
/** What a tenant last found at a host. `fault` is the last time that the host lost or altered something. */
export type Report = z.output<typeof reportSchema>

const copySchema = z.strictObject({ isWanted: z.boolean(), created: count, report: reportSchema })

/** The copies of this cell at its hosts. The key is `SUBJECT/HOST`. */
export const copies = defineFeatureMap('host-copies', copySchema, { maxKeys: 65_536, maxBytes: 33_554_432 })

/** `endsAt` is null until the tenant releases the root. */
export const holdSchema = z.strictObject({ endsAt: count.nullable() })

/** The roots that this cell keeps for its tenants. The key is `CELL/SUBJECT/CID`. */
export const holds = defineFeatureMap('host-holds', holdSchema, { maxKeys: 131_072, maxBytes: 33_554_432 })

/** If a claim is that of a tenant which has released the pin, this tells until when the pin stays. */
export function releaseOf(tree: Tree, cid: string, claim: string): { by: string; until: string } | undefined {
  if (!claim.startsWith('host:')) return undefined
  const [by, folder] = claim.slice('host:'.length).split('/') as [string, string?]
  const { endsAt = null } = holds.get(tree, `${by}/${folder === undefined ? cid : `folder:${folder}`}/${cid}`) ?? {}
  return endsAt === null ? undefined : { by, until: isoOf(endsAt) }
}

export interface CopyRow extends Report {
  subject: string
  host: string
}

export const isFolder = (subject: string): boolean => subject.startsWith('folder:')

/** Lists the copies that this cell wants at its hosts, of one subject or of all. */
export function* wantedCopies(tree: Tree, subject?: string): Generator<CopyRow> {
  for (const [key, { isWanted, report }] of copies.entries(tree, undefined, subject && `${subject}/`)) {
    const [subject, host] = key.split('/') as [string, string]
    if (isWanted) yield { subject, host, ...report }
  }
}

/** Whether a host has confirmed a copy, or this cell is itself only the host of the pin. */
export function isAlsoInOtherCell(tree: Tree, pin: AgreedPin): boolean {
  const claims = storedClaims(tree, pin)
  if (claims.length > 0 && claims.every(({ by }) => by.startsWith('host:'))) return true
  return wantedCopies(tree, pin.cid).some(({ state }) => state === 'held')
}

export function openingOfCopy(tree: Tree, subject: string, host: string): Opening {
  const name = `${subject}/${host}`
  return { kind: 'copy', name, stamp: copies.get(tree, name)?.created ?? 0 }
}

/** After a restore or a recovery, a copy may have been ended in the lost time, so its host gets nothing until the owner has confirmed it. */
export function isHeldBack(tree: Tree, subject: string, host: string): boolean {
  return isUnconfirmed(tree, openingOfCopy(tree, subject, host))
}

export function copiesOf(tree: Tree, subject: string): HostedCopy[] {
  return wantedCopies(tree, subject).map(copyDocument).toArray()
}

export function copyDocument({ host, state, message, since, provenAt, fault }: Omit<CopyRow, 'subject'>): HostedCopy {
  return {
    host,
    state,
    message,
    since: isoOf(since),
    proven: provenAt === null ? null : isoOf(provenAt),
    fault: fault && { at: isoOf(fault.at), message: fault.message },
  }
}

export const isoOf = (timeMs: number): string => new Date(timeMs).toISOString()
