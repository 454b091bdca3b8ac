import { z } from 'zod'
import { command } from '../../../protocols/shared/advice.ts'
import {
  defineCommand,
  defineFeatureMap,
  isUnconfirmed,
  listNodeOpenings,
  unconfirmed,
  type Tree,
} from '../../../consensus/cell-state/index.ts'
import { cellSchema } from '../../../protocols/admission/names.ts'
import { joinAudiences, MESH, PRIVATE, type Audience, type ListOpenings } from '../../base/host/audience.ts'

export const MAX_CELLS = 64
export const MAX_SHARES = 65_536

/** The share of `kairos share all`, which adds to the audience of everything else. */
export const ALL = { kind: 'all', name: '*' } as const

/** `created` is the time at which the shared thing was made, so that a later thing of the same name is private. */
const shareSchema = z.strictObject({
  audience: z.array(cellSchema).max(MAX_CELLS),
  created: z.int().min(0).exactOptional(),
  /** These are the terms of a pin when it was shared. */
  isDirect: z.literal(true).exactOptional(),
  expires: z.int().min(0).exactOptional(),
})
export type Share = z.output<typeof shareSchema>

/** The keys are `KIND/NAME`. */
export const shares = defineFeatureMap('shares', shareSchema, {
  maxKeys: MAX_SHARES,
  maxBytes: 16_777_216,
  restrictsAccess: true,
})

/** An empty audience ends the share. */
export const shareSet = defineCommand({
  type: 'share-set',
  since: 11,
  schema: { key: z.string().regex(/^[a-z]{1,16}\/[\x21-\x7e]{1,239}$/), share: shareSchema },
  grows: ({ share }) => Math.min(1, share.audience.length),
  apply(draft, { key, share }) {
    const result = share.audience.length === 0 ? shares.delete(draft, key) : shares.set(draft, key, share)
    return result.ok ? unconfirmed.delete(draft, key) : result
  },
})

export const CONFIRMED_AT_ONCE = 128

export const shareConfirm = defineCommand({
  type: 'share-confirm',
  since: 11,
  schema: { keys: z.array(z.string().max(256)).max(CONFIRMED_AT_ONCE) },
  grows: 0,
  apply(draft, { keys }) {
    for (const key of keys) {
      unconfirmed.delete(draft, key)
      // Those who follow the shares must see this change.
      const share = shares.get(draft.tree, key)
      if (share !== undefined) shares.set(draft, key, share)
    }
    return { ok: true }
  },
})

const cells = z.array(cellSchema).max(MAX_CELLS)

/** Takes cells out of an audience, and confirms nothing. With `others`, those cells take the place of the word `mesh`. */
export const shareNarrow = defineCommand({
  type: 'share-narrow',
  since: 12,
  schema: { key: z.string().max(256), without: cells, others: cells.exactOptional() },
  grows: 0,
  apply(draft, { key, without, others }) {
    const share = shares.get(draft.tree, key)
    if (share === undefined) return { ok: true }
    const before = share.audience.includes(MESH[0]!) ? (others ?? share.audience) : share.audience
    const audience = before.filter((cell) => !without.includes(cell))
    return audience.length === 0
      ? shareSet.apply(draft, { key, share: { audience } })
      : shares.set(draft, key, { ...share, audience })
  },
})

export const COMMANDS = [shareSet, shareConfirm, shareNarrow]

export const listOpenings: ListOpenings = function* (tree, origin) {
  for (const node of listNodeOpenings(tree, origin))
    yield { ...node, audience: [origin.cell], end: command('member rm', [node.name, '--lost']) }
  for (const [key, { audience }] of shares.entries(tree)) {
    const slash = key.indexOf('/')
    yield { kind: key.slice(0, slash), name: key.slice(slash + 1), audience }
  }
}

/** After a restore or a recovery, a share does not count until the owner has confirmed it. */
export function shareOf(tree: Tree, kind: string, name: string): Share | undefined {
  const share = shares.get(tree, `${kind}/${name}`)
  return share === undefined || isUnconfirmed(tree, { kind, name }) ? undefined : share
}

export function* sharesOfKind(tree: Tree, kind: string): Generator<Share & { kind: string; name: string }> {
  for (const [key, share] of shares.entries(tree, undefined, `${kind}/`)) {
    const one = { kind, name: key.slice(kind.length + 1), ...share }
    if (!isUnconfirmed(tree, one)) yield one
  }
}

export function audienceOfAll(tree: Tree): Audience {
  return shareOf(tree, ALL.kind, ALL.name)?.audience ?? PRIVATE
}

export function audienceOf(tree: Tree, kind: string, name: string): Audience {
  return joinAudiences(shareOf(tree, kind, name)?.audience ?? PRIVATE, audienceOfAll(tree))
}
