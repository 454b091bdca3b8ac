import { z } from 'zod'
import { defineCommand, defineFeatureMap, type Tree } from '../../../consensus/cell-state/index.ts'
import { cellSchema } from '../../../protocols/admission/names.ts'
import { joinAudiences, PRIVATE, type Audience } from '../../base/host/audience.ts'

export const MAX_CELLS = 64

/** The share of `kairos share all`, which adds to the audience of everything else. */
export const ALL = { kind: 'all', name: '*' } as const

/** `created` is the time at which the shared thing was made, so that a later thing of the same name is private. */
const shareSchema = z.strictObject({
  audience: z.array(cellSchema).max(MAX_CELLS),
  created: z.int().min(0).exactOptional(),
})
export type Share = z.output<typeof shareSchema>

/** The keys are `KIND/NAME`. */
export const shares = defineFeatureMap('shares', shareSchema, {
  maxKeys: 65_536,
  maxBytes: 16_777_216,
  restrictsAccess: true,
})

/** An empty audience ends the share. */
export const shareSet = defineCommand({
  type: 'share-set',
  since: 11,
  schema: { key: z.string().regex(/^[a-z]{1,16}\/[\x21-\x7e]{1,239}$/), share: shareSchema },
  grows: ({ share }) => Math.min(1, share.audience.length),
  apply: (draft, { key, share }) =>
    share.audience.length === 0 ? shares.delete(draft, key) : shares.set(draft, key, share),
})

export const COMMANDS = [shareSet]

export function shareOf(tree: Tree, kind: string, name: string): Share | undefined {
  return shares.get(tree, `${kind}/${name}`)
}

export function* sharesOfKind(tree: Tree, kind: string): Generator<Share & { kind: string; name: string }> {
  for (const [key, share] of shares.entries(tree, undefined, `${kind}/`))
    yield { kind, name: key.slice(kind.length + 1), ...share }
}

export function audienceOfAll(tree: Tree): Audience {
  return shareOf(tree, ALL.kind, ALL.name)?.audience ?? PRIVATE
}

export function audienceOf(tree: Tree, kind: string, name: string): Audience {
  return joinAudiences(shareOf(tree, kind, name)?.audience ?? PRIVATE, audienceOfAll(tree))
}
