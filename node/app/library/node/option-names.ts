// A mistyped option must not be ignored. A route refuses what it does not know, and this file covers the other options.
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { KairosNode } from './kairos-node.ts'

/** @throws {CodedError} E_PARAMETER unless each given option is `signal` or has one of the names */
export function requireKnownOptions(options: object | undefined, ...names: string[]): void {
  const known = ['signal', ...names]
  const unknown = Object.keys(options ?? {}).find((name) => !known.includes(name))
  if (unknown === undefined) return
  throw new CodedError('E_PARAMETER', `there is no option ${JSON.stringify(unknown)}`, {
    hint: `the options are ${known.join(', ')}`,
  })
}

/** The options of a method: their place among its arguments, and their names beside `signal`. */
type OptionNames = readonly [place: number, ...names: string[]]

const RULES = ['hidden', 'dereference', 'ignore', 'ignoreRulesPath']
const OF_TREES = ['at', 'onProgress']

type Method = {
  [Name in keyof KairosNode]: KairosNode[Name] extends (...args: never) => unknown ? Name : never
}[keyof KairosNode]

/** `route` means that the method passes its options on to a route, which refuses unknown ones. */
const OPTIONS: Record<Exclude<Method, symbol | 'stop' | 'routes'>, OptionNames | 'route'> = {
  ready: [0],
  invite: 'route',
  feed: 'route',
  tSync: [0],
  tGlobal: [0],
  watchTSync: [0],
  watchTGlobal: [0],
  events: [0, 'types', 'cursor'],
  add: 'route',
  pin: 'route',
  unpin: [1],
  names: [0, 'start'],
  history: [1, 'limit', 'copies'],
  revert: [1, 'at'],
  keep: [2],
  removeName: [1, 'at'],
  cat: 'route',
  ls: [1, 'at', 'recursive'],
  diff: [2, ...OF_TREES, ...RULES],
  get: [2, ...OF_TREES],
  updateCopy: [2, ...OF_TREES, 'from'],
  du: [1, ...OF_TREES, 'limit'],
  verifyCopies: [1, ...OF_TREES],
  query: 'route',
  querySql: [1, 'peer', 'peers', 'cell', 'role', 'label', 'partial', 'limitMs'],
  addGlyph: [1, 'replaces', 'share'],
  readGlyph: [1],
  glyphs: [0, 'text'],
  remember: 'route',
  memories: 'route',
  forget: [1],
  recall: [1, 'peer'],
  readMemory: [1],
  helia: [0, 'share'],
}
const STREAMS = ['watchTSync', 'watchTGlobal', 'events']

/** Makes methods check their options first. One that returns a stream throws, and the others reject. */
export function guardOptions(prototype: KairosNode): void {
  for (const [name, options] of Object.entries(OPTIONS)) {
    if (options === 'route') continue
    const [method, [place, ...names]] = [Reflect.get(prototype, name) as (...args: unknown[]) => unknown, options]
    function guarded(this: unknown, ...args: unknown[]): unknown {
      const call = (): unknown => (requireKnownOptions(args[place] as object, ...names), method.apply(this, args))
      return STREAMS.includes(name) ? call() : Promise.try(call)
    }
    Reflect.set(prototype, name, guarded)
  }
}
