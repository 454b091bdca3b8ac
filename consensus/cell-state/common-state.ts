// A new generation keeps fingerprints of the state from which it began, so that two histories of a cell can later be
// compared from the state that both have had. The number of fingerprints is limited.
import { createHash } from 'node:crypto'
import { generationOf } from './generation.ts'
import { MAX_VALUE_BYTES } from './limits.ts'
import { KEY } from './records.ts'
import { stateOf } from './state.ts'
import { del, entries, set, type Tree } from './tree.ts'

/** The keys are `PREFIX/PARENT/LAST/CHILD/PART`: the first indexes of both generations, and the last common index. */
const PREFIX = 'meta/fork/'
const PRINT_BYTES = 8
const MAX_FORKS = 4
const MAX_PINS = 131_072
const MAX_OF_MAP = 32_768

interface Fork {
  prefix: string
  parent: number
  last: number
  child: number
}

/** The last state that two histories have both had. */
export interface CommonState {
  /** Both logs are the same up to this index. */
  readonly index: number
  /** Whether the state had this pin or entry of a feature's map. Only for such an entry can the value be given too. */
  has(key: string, value?: Uint8Array): boolean
  /** Whether the state certainly had no such entry of a feature's map. Beyond the limit, both answers are false. */
  lacks(key: string): boolean
}

function fingerprint(key: string, value?: Uint8Array): string {
  const hash = createHash('sha256').update(key)
  return (value === undefined ? hash : hash.update(' ').update(value)).digest('hex').slice(0, 2 * PRINT_BYTES)
}

const firstIndexOf = (tree: Tree): number => generationOf(tree)?.index ?? 0

/** Oldest first. */
function listForks(tree: Tree): Fork[] {
  const firsts = entries(tree, { prefix: PREFIX }).filter(([key]) => key.endsWith('/0'))
  const forks = firsts.map(([key]): Fork => {
    const [parent, last, child] = key.slice(PREFIX.length).split('/').map(Number)
    return { prefix: key.slice(0, -1), parent: parent!, last: last!, child: child! }
  })
  return [...forks].sort((a, b) => a.child - b.child)
}

function* listPrints(tree: Tree): Generator<string> {
  for (const [key] of entries(tree, { prefix: KEY.pin('') }).take(MAX_PINS)) yield fingerprint(key)
  for (const [use] of entries(tree, { prefix: KEY.featureUse('') })) {
    const prefix = KEY.feature(use.slice(KEY.featureUse('').length), '')
    const map = [...entries(tree, { prefix }).take(MAX_OF_MAP)]
    for (const [key, value] of map) yield fingerprint(key) + fingerprint(key, value)
    if (map.length === MAX_OF_MAP) yield fingerprint(`more of ${prefix}`)
  }
}

/**
 * @param first - the first state of a new generation
 * @param committed - the state that it was made from, without the entries that the old cell may never have committed
 */
export function recordFork(first: Tree, committed: Tree): Tree {
  let tree = first
  for (const { prefix } of listForks(first).slice(0, 1 - MAX_FORKS))
    for (const [key] of entries(first, { prefix })) tree = del(tree, key)
  const prefix = `${PREFIX}${firstIndexOf(committed)}/${stateOf(committed).applied.index}/${firstIndexOf(first)}/`
  const prints = Buffer.from([...listPrints(committed)].join(''), 'hex')
  for (let part = 0; part * MAX_VALUE_BYTES <= prints.length; part++)
    tree = set(
      tree,
      prefix + part,
      Uint8Array.from(prints.subarray(part * MAX_VALUE_BYTES, (part + 1) * MAX_VALUE_BYTES)),
    )
  return tree
}

/** @returns undefined if neither history has a record of that state, as after a recovery by release 0.7.0 or earlier */
export function findCommonState(own: Tree, other: Tree): CommonState | undefined {
  const [ours, theirs] = [own, other].map((tree) => {
    const present = { prefix: '', parent: firstIndexOf(tree), last: stateOf(tree).applied.index, child: 0 }
    return [...listForks(tree), present].map((fork) => ({ ...fork, tree }))
  })
  // Both histories have been in one generation, and the one that has left it first has the state from which they part.
  const left = ours!.findLast(({ parent }) => theirs!.some((one) => one.parent === parent))
  const right = theirs!.find(({ parent }) => parent === left?.parent)
  if (left === undefined || right === undefined || left.child === right.child) return undefined
  const isLeft = left.last === right.last ? left.child > 0 : left.last < right.last
  const { prefix, last: index, child, tree } = isLeft ? left : right
  // A history that has stopped before the other one left has no acknowledged work, but may have entries that never counted.
  if (child === 0) return undefined
  const parts = entries(tree, { prefix }).map(([, part]) => Buffer.from(part).toString('hex'))
  const prints = new Set(parts.flatMap((part) => part.match(new RegExp(`.{${2 * PRINT_BYTES}}`, 'g')) ?? []))
  const has: CommonState['has'] = (key, value) => prints.has(fingerprint(key, value))
  return { index, has, lacks: (key) => !has(key) && !has(`more of ${KEY.feature(key.split('/')[1]!, '')}`) }
}
