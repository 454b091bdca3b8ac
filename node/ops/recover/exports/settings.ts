// The export lists the settings that differ, unless the common state shows that only the cell has changed them. A person repeats them.
import { entries, featureMapKeys, get, type Tree } from '../../../../consensus/cell-state/index.ts'
import type { CommonState } from '../../../../consensus/cell-state/common-state.ts'
import type { Rescue } from '../../../base/host/rescue.ts'
import type { Rows } from './differences.ts'

/** The values of a busy map also change without a person, so only its keys are compared. */
const SETTINGS: { map: string; label: string; start?: string; isBusy?: true }[] = [
  { map: 'folder-roles', label: 'the sharing of the folder' },
  { map: 'folder-links', label: 'the link' },
  { map: 'token-authority', label: 'the certificate authority' },
  { map: 'pin-public', label: 'the publication of the pin', isBusy: true },
  { map: 'name-published', label: 'the publication of the name', isBusy: true },
  { map: 'kv-shared', label: 'the sharing of the key', isBusy: true },
  { map: 'host-guests', label: 'the hosting for', isBusy: true },
  { map: 'learn-consents', label: 'the consent to learning' },
  { map: 'folder-retention', label: 'the retention of the folder' },
  { map: 'memory', label: 'the memory’s', start: 'settings' },
  { map: 'channels', label: 'the channel' },
  { map: 'alerts', label: 'the recipients of alerts', start: 'to/' },
  { map: 'schemas', label: 'the schema' },
  { map: 'schema-bindings', label: 'the schema of' },
  { map: 'functions', label: 'the function' },
  { map: 'agents', label: 'the agent', isBusy: true },
]

export function* compareSettings(yielded: Tree, kept: Tree, common: CommonState, rescue: Partial<Rescue>): Rows {
  const [text, other] = [yielded, kept].map((tree) => rescue.readPolicy?.(tree) ?? '')
  const parts = (tree: Tree) => [...entries(tree, { prefix: featureMapKeys('policy') })]
  const isOldPolicy =
    text !== '' ? parts(yielded).every((part) => common.has(...part)) : parts(kept).every(([key]) => common.lacks(key))
  if (text !== other && !isOldPolicy) yield { type: 'manual', what: 'the policy', text }
  for (const { map, label, start = '', isBusy } of SETTINGS) {
    const prefix = featureMapKeys(map) + start
    const describe = (key: string): string => `${label} ${key.slice(prefix.length)}`.trim()
    for (const [key, own] of entries(yielded, { prefix })) {
      const theirs = get(kept, key)
      const isSame = theirs !== undefined && (isBusy ?? Buffer.compare(own, theirs) === 0)
      const isOld = isBusy ? common.has(key) : common.has(key, own)
      yield isSame || isOld ? undefined : { type: 'manual', what: describe(key) }
    }
    for (const [key] of entries(kept, { prefix }))
      yield get(yielded, key) || common.lacks(key)
        ? undefined
        : { type: 'manual', what: `${describe(key)} (only the cell has it)` }
  }
}
