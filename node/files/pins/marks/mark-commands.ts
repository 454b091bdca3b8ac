import { z } from 'zod'
import {
  defineCommand,
  defineFeatureMap,
  peerIdSchema,
  pinCidSchema,
  pinOf,
  type Opening,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { follows } from '../follow-commands.ts'
import { agreedNames } from './name-readers.ts'

// A mark says that a pin is public, or that it is fetched from outside. Its key is the pin's CID, or `@` and a followed name.
// Marks are not a part of the pin, because the record of a pin is released and anybody who may pin can write its metadata.

const whole = z.int().min(0)
const key = z.string().regex(/^[\x21-\x7e]{1,256}$/)
const text = z.string().regex(/^[\x20-\x7e]{0,200}$/)

/** `isForeign`: the name belongs to somebody else, who could make it point to private content. */
export const publicMarks = defineFeatureMap('pin-public', z.strictObject({ created: whole, isForeign: z.boolean() }), {
  maxKeys: 16_384,
  maxBytes: 4_194_304,
})

export const openingOfMark = (name: string): Opening => ({ kind: 'public', name })

/** `withheld` lists the links that no outside source has supplied. It is null until a fetch has found all of them. */
const reportSchema = z.strictObject({
  state: z.enum(['fetching', 'retrying', 'done', 'failed']),
  isDirect: z.boolean(),
  sources: z.array(z.strictObject({ source: text, blocks: whole, bytes: whole, error: text.nullable() })).max(8),
  error: z.strictObject({ code: text, message: text }).nullable(),
  withheld: z.array(pinCidSchema).max(16).nullable(),
})
export type OutsideReport = z.output<typeof reportSchema>

/** `by` is the node that fetches. */
const request = { by: peerIdSchema, maxBytes: whole }
const outsideSchema = z.strictObject({ created: whole, asked: whole, ...request, report: reportSchema.nullable() })
export type OutsideMark = z.output<typeof outsideSchema>

export const outsideMarks = defineFeatureMap('pin-outside', outsideSchema, { maxKeys: 16_384, maxBytes: 33_554_432 })

/** A mark holds the time at which its pin was created, so it does not apply to a later pin of the same CID. */
function createdOf(tree: Tree, name: string): number | undefined {
  if (!name.startsWith('@')) return pinOf(tree, name)?.created
  return follows.get(tree, name.slice(1)) === undefined ? undefined : 0
}

/** @returns the mark, unless its pin has ended */
export function current<Mark extends { created: number }>(tree: Tree, name: string, mark: Mark | undefined) {
  return mark !== undefined && mark.created === createdOf(tree, name) ? mark : undefined
}

export const publicSet = defineCommand({
  type: 'pin-public-set',
  since: 5,
  schema: { key, mark: z.strictObject({ isForeign: z.boolean() }).nullable() },
  grows: ({ mark }) => (mark === null ? 0 : 1),
  apply(draft, { key: name, mark }) {
    if (mark === null) return publicMarks.delete(draft, name)
    const created = createdOf(draft.tree, name)
    if (created === undefined) return { ok: false, code: 'E_PIN_UNKNOWN' }
    return publicMarks.set(draft, name, { created, ...mark })
  },
})

/** The mode and the expiry that somebody with the right to publish gave a claim. Null means that it does not expire. */
const termsSchema = z.strictObject({ isDirect: z.boolean(), expires: whole.nullable() })
export type PublicTerms = z.output<typeof termsSchema>

/**
 * Limits what the public mark of the same key publishes. The commands that change a claim know nothing of marks,
 * so a request that was planned before the mark was set can still extend the claim, but not these terms.
 */
export const publicTerms = defineFeatureMap('pin-public-terms', termsSchema.extend({ time: whole }), {
  maxKeys: 32_768,
  maxBytes: 16_777_216,
})
const SPARE_TERMS = 1024
/** Terms are set before their mark, which has this long to follow. */
const MARK_DELAY_MS = 600_000

export const publicTermsSet = defineCommand({
  type: 'pin-public-terms-set',
  since: 6,
  schema: { key, terms: termsSchema.nullable() },
  grows: ({ terms }) => (terms === null ? 0 : 1),
  apply(draft, { key: name, terms }) {
    if (terms === null) return publicTerms.delete(draft, name)
    // The commands that end a mark leave its terms behind.
    if (publicTerms.use(draft.tree).keys >= publicMarks.use(draft.tree).keys + SPARE_TERMS)
      for (const [other, { time }] of Array.from(publicTerms.entries(draft.tree)))
        if (time + MARK_DELAY_MS < draft.time && publicMarks.get(draft.tree, other) === undefined)
          publicTerms.delete(draft, other)
    return publicTerms.set(draft, name, { ...terms, time: draft.time })
  },
})

/** Asking again restarts a fetch that has not finished. */
export const outsideSet = defineCommand({
  type: 'pin-outside-set',
  since: 5,
  schema: { key, mark: z.strictObject(request).nullable() },
  grows: ({ mark }) => (mark === null ? 0 : 1),
  apply(draft, { key: name, mark }) {
    if (mark === null) return outsideMarks.delete(draft, name)
    const created = createdOf(draft.tree, name)
    if (created === undefined) return { ok: false, code: 'E_PIN_UNKNOWN' }
    const before = current(draft.tree, name, outsideMarks.get(draft.tree, name))?.report
    const report = before ? { ...before, state: 'fetching' as const, error: null } : null
    return outsideMarks.set(draft, name, { created, asked: draft.index, ...mark, report })
  },
})

export const outsideReport = defineCommand({
  type: 'pin-outside-report',
  since: 5,
  schema: { key, asked: whole, report: reportSchema },
  grows: 0,
  apply(draft, { key: name, asked, report }) {
    const mark = outsideMarks.get(draft.tree, name)
    if (mark?.asked !== asked) return { ok: false, code: 'E_PIN_CHANGED' }
    return outsideMarks.set(draft, name, { ...mark, report })
  },
})

/** Deletes those of these marks whose pins have ended. */
export const marksSweep = defineCommand({
  type: 'pin-marks-sweep',
  since: 5,
  schema: { keys: z.array(key).max(64) },
  grows: 0,
  apply(draft, { keys }) {
    for (const name of keys)
      for (const marks of [publicMarks, outsideMarks])
        if (current<{ created: number }>(draft.tree, name, marks.get(draft.tree, name)) === undefined)
          marks.delete(draft, name)
    return { ok: true }
  },
})

/**
 * The roots and followed names that a caller without the rights of all features has chosen, when nobody could read all
 * their links. Their pins open no data of a feature. The value is the time of the mark, which is set before the pin.
 */
export const uncheckedMarks = defineFeatureMap('pin-unchecked', whole, { maxKeys: 131_072, maxBytes: 16_777_216 })
const SWEPT_AT_ONCE = 16
/** A name waits this long for its content. */
const PIN_DELAY_MS = 86_400_000

export const uncheckedSet = defineCommand({
  type: 'pin-unchecked-set',
  since: 12,
  schema: { key },
  grows: 1,
  apply(draft, { key: name }) {
    // The keys are hashes, so each new mark looks at other ones.
    const next = Iterator.from(uncheckedMarks.entries(draft.tree, name)).take(SWEPT_AT_ONCE).toArray()
    // A pin may begin to follow an imported name at any time.
    const isInUse = (other: string): boolean =>
      createdOf(draft.tree, other) !== undefined ||
      (other.startsWith('@') && agreedNames.get(draft.tree, other.slice(1)) !== undefined)
    for (const [other, time] of next)
      if (time + PIN_DELAY_MS < draft.time && !isInUse(other)) uncheckedMarks.delete(draft, other)
    return uncheckedMarks.set(draft, name, draft.time)
  },
})
