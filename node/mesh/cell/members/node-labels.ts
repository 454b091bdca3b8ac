// The labels of the nodes that have no seat: light nodes, witnesses and relays. Those of full nodes belong to their seats.
import { z } from 'zod'
import {
  defineCommand,
  defineFeatureMap,
  labelsOf,
  MAX_LABELS,
  peerIdSchema,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'

const labelKey = z.string().regex(/^[a-z0-9][a-z0-9._-]{0,62}$/)
const labelValue = z.string().max(1024)
export const MAX_GONE = 64

export const nodeLabels = defineFeatureMap('node-labels', z.array(z.tuple([labelKey, labelValue])), {
  maxKeys: 16_384,
  maxBytes: 4_194_304,
})

/** The commands that remove a node do not know these labels, so each change drops those of the nodes that have `gone`. */
export const nodeLabelSet = defineCommand({
  type: 'node-label-set',
  since: 12,
  schema: {
    peerId: peerIdSchema,
    key: labelKey,
    value: labelValue.nullable(),
    gone: z.array(peerIdSchema).max(MAX_GONE),
  },
  grows: ({ value }) => (value === null ? 0 : 1),
  apply(draft, { peerId, key, value, gone }) {
    for (const one of gone) nodeLabels.delete(draft, one)
    const labels = (nodeLabels.get(draft.tree, peerId) ?? []).filter(([name]) => name !== key)
    if (value !== null && labels.push([key, value]) > MAX_LABELS) return { ok: false, code: 'E_LABELS_FULL' }
    return labels.length === 0 ? nodeLabels.delete(draft, peerId) : nodeLabels.set(draft, peerId, labels)
  },
})

/** Returns the labels of a node of any role. */
export function labelsAt(tree: Tree, peerId: string): Map<string, string> {
  const ofSeat = labelsOf(tree, peerId).map(({ key, value }) => [key, value] as const)
  return new Map([...(nodeLabels.get(tree, peerId) ?? []), ...ofSeat])
}
