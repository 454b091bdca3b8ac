// The nodes of a state hold neighbouring keys and values, so a path through them would show private data. A cell
// therefore attests a second tree, which it derives from its state (consensus/light/spec.md, "The tree of proofs").
// All members must derive the same tree, so the rules in this file never change.
import { createHmac } from 'node:crypto'
import { encode } from '../light/cbor.ts'
import { saltedKey } from '../light/state-entry.ts'
import { KEY } from './records.ts'
import type { TreeNode } from './tree-node.ts'
import { del, EMPTY, get, pathTo, root, set, type Tree } from './tree.ts'

/** The whole mesh may read these entries, so they keep their keys, and their absence can be proved. */
const OPEN = ['feature/kv-shared/', 'roster/']
const SALTED = ['feature/names/', 'feature/readings/']
const STATE_ROOT = 'state'
const NOTHING = new Uint8Array(0)

export interface Provable {
  readonly state: Tree
  /** The tree whose root the cell attests. Without a secret, it is the state itself. */
  readonly tree: Tree
}

export function hasProofSecret(state: Tree): boolean {
  return get(state, KEY.proofSecret) !== undefined
}

/**
 * Derives the tree of proofs. It yields after each entry, so that the caller can let other work run.
 *
 * @param before - the result for any other state; only the entries that differ from that state are hashed
 */
export function* deriveProvable(state: Tree, before?: Provable): Generator<void, Provable> {
  const secret = get(state, KEY.proofSecret)
  if (secret === undefined) return { state, tree: state }
  const base = before && isSame(get(before.state, KEY.proofSecret), secret) ? before : { state: EMPTY, tree: EMPTY }
  let { tree } = base
  for (const prefix of [...OPEN, ...SALTED])
    for (const [key, [old, value]] of yield* differences(base.state, state, prefix)) {
      if (isSame(old, value)) continue
      if (OPEN.includes(prefix)) tree = value === undefined ? del(tree, key) : set(tree, key, Uint8Array.from(value))
      else {
        if (old !== undefined) tree = del(tree, saltedKey(openingOf(secret, key, old)))
        if (value !== undefined) tree = set(tree, saltedKey(openingOf(secret, key, value)), NOTHING)
      }
      yield
    }
  return { state, tree: set(tree, STATE_ROOT, root(state).bytes) }
}

/**
 * Returns the blocks that prove an entry to `entryIn`. For a salted entry that is missing or hidden, the blocks are the
 * same, and they show only that the tree does not have the plain key.
 */
export function proofOf({ state, tree }: Provable, key: string, { isHidden = false } = {}): Uint8Array[] {
  const secret = get(state, KEY.proofSecret)
  const value = isHidden || !SALTED.some((prefix) => key.startsWith(prefix)) ? undefined : get(state, key)
  if (secret === undefined || value === undefined) return pathTo(tree, key)
  const opening = openingOf(secret, key, value)
  return [...pathTo(tree, saltedKey(opening)), opening]
}

/** Each value has a salt of its own, so that a reader who has lost access cannot guess the later values. */
function openingOf(secret: Uint8Array, key: string, value: Uint8Array): Uint8Array {
  return encode([createHmac('sha256', secret).update(`${key} `).update(value).digest(), key, value])
}

function isSame(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  return one === undefined || other === undefined ? one === other : Buffer.compare(one, other) === 0
}

type Values = [old: Uint8Array | undefined, now: Uint8Array | undefined]

/** Collects the entries below a prefix from the nodes that two trees do not have in common, one layer after the other. */
function* differences(old: Tree, now: Tree, prefix: string): Generator<void, Map<string, Values>> {
  const found = new Map<string, Values>()
  const [olds, nows] = [new Map<string, TreeNode>(), new Map<string, TreeNode>()]
  const add = (side: 0 | 1, node: TreeNode | undefined): void => {
    if (node === undefined) return
    const [own, other] = side === 0 ? [olds, nows] : [nows, olds]
    const id = Buffer.from(node.digest).toString('latin1')
    if (!other.delete(id)) own.set(id, node)
  }
  add(0, old.top)
  add(1, now.top)
  while (olds.size + nows.size > 0) {
    const layer = [...olds.values(), ...nows.values()].reduce((most, node) => Math.max(most, node.layer), 0)
    for (const [side, nodes] of [
      [0, olds],
      [1, nows],
    ] as const)
      for (const [id, node] of nodes) {
        if (node.layer < layer) continue
        nodes.delete(id)
        const { keys, values, children } = node
        for (const [at, key] of keys.entries()) {
          if (!key.startsWith(prefix)) continue
          if (!found.has(key)) found.set(key, [undefined, undefined])
          found.get(key)![side] = values[at]
        }
        for (const [at, child] of children.entries())
          if ((keys[at - 1] ?? '') < `${prefix}\x7f` && (keys[at] ?? '\x7f') > prefix) add(side, child)
        yield
      }
  }
  return found
}
