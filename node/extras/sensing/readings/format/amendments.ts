/** What a cell has agreed on beside a site's own index (protocols/readings/spec.md, "Amendments"). */
import { z } from 'zod'
import { matcherOf, type Tags } from '../../../../../protocols/readings/series.ts'
import { defineCodec } from '../../../../../protocols/shared/codec.ts'
import { filtered, type Span } from './columns.ts'
import { mapped, type Table } from './table.ts'
import { branchEntry, link } from './tree.ts'

export const MAX_ERASURES = 1024

const whole = z.int().min(0)

const erasure = z.strictObject({
  fromUs: whole,
  toUs: whole,
  /** Pairs of a tag and its value. Without any, the erasure concerns all series. */
  where: z.array(z.tuple([z.string(), z.string()])).max(16),
  atMs: whole.max(8.64e15),
  /** How many readings were erased. Those of a backlog count once its site has reported them. */
  readings: whole,
  /** Segments or the site's backlog may still have readings of the span. */
  isPending: z.boolean(),
})
export type Erasure = z.output<typeof erasure>

const amendments = z.strictObject({
  /** The site's newest root. */
  root: link,
  /** Grows with each amendment. A commit does not change it. */
  serial: whole,
  /** No segment is merged whose first readings were handed in by this time. */
  sealedMs: whole,
  /** The longest time that was given to readings afterwards, or 0. */
  keepS: z.number().min(0),
  erasures: z.array(erasure).max(MAX_ERASURES),
  /** The years of the amended index. */
  entries: z.array(branchEntry).max(1024),
})
export type Amendments = z.output<typeof amendments>

export const amendmentsCodec = defineCodec('amendments of readings', 1_048_576, amendments)

/** @returns undefined for any other block */
export function amendmentsIn(bytes: Uint8Array): Amendments | undefined {
  try {
    return amendmentsCodec.decode(bytes)
  } catch {
    return undefined
  }
}

/** Tells whether an erasure overlaps a span, and does not name other series than these tags. */
export function concerns(one: Erasure, { fromUs, toUs, where = {} }: Span & { where?: Tags | undefined }): boolean {
  const wanted = new Map(Object.entries(where))
  const erased = Object.fromEntries(one.where)
  const name = where['series'] ?? erased['series']
  const isAboutThem =
    name === undefined
      ? one.where.every(([tag, value]) => (wanted.get(tag) ?? value) === value)
      : matcherOf(where)(name) && matcherOf(erased)(name)
  return isAboutThem && one.fromUs < toUs && one.toUs > fromUs
}

export function withoutErased(table: Table, erasures: readonly Pick<Erasure, 'fromUs' | 'toUs' | 'where'>[]): Table {
  let rest = table
  for (const { fromUs, toUs, where } of erasures) {
    const isErased = matcherOf(Object.fromEntries(where))
    rest = mapped(rest, (columns, series) => {
      if (!isErased(series)) return columns
      return { ...columns, ...filtered(columns, (at) => columns.timesUs[at]! < fromUs || columns.timesUs[at]! >= toUs) }
    })
  }
  return rest
}
