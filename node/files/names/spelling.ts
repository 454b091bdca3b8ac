// Reads what people type for a name: `NAME`, `@NAME` and `@NAME~1`, each with a path below it.
import { MAX_NAME_CHARS } from './model.ts'

/** A path can follow only a name with at most this many slashes, because each reading costs a look-up. */
const MAX_SLASHES = 4

/** One way to read a text. */
export interface Reading {
  name: string
  /** The number of versions before the newest. */
  back: number
  below: string[]
}

/** Both Unicode forms of a name are one name. */
export const usualName = (text: string): string => text.toWellFormed().normalize('NFC')

export const isExplicit = (text: string): boolean => text.trimStart().startsWith('@')

export function withoutStep(text: string): Omit<Reading, 'below'> {
  const [, name = text, back = 0] = /^(.+)~(\d{1,9})$/s.exec(text) ?? []
  return { name, back: Number(back) }
}

/** Spaces around a pasted name are ignored, but spaces in a path below it are part of a file's name. */
export function segmentsOf(text: string): [first: string, ...below: string[]] {
  const [first = '', ...below] = text.trimStart().replace(/^@/, '').split('/')
  return [first.trimEnd(), ...below]
}

/** Returns the readings in the order in which they count. A name that is spelt exactly so comes before `~1`. */
export function readingsOf(text: string): Reading[] {
  const bare = text.replace(/^\s*@/, '')
  const [[exact = '', ...below], [first]] = [bare.split('/'), segmentsOf(text)]
  // A name may have a slash or begin with @, but it never hides a path below another name.
  const spelt: [name: string, below: string[]][] = [
    [exact, below],
    [first, below],
    ...below
      .slice(0, MAX_SLASHES)
      .map((_, at): [string, string[]] => [[exact, ...below.slice(0, at + 1)].join('/'), below.slice(at + 1)]),
    [bare, []],
  ]
  if (isExplicit(text)) spelt.push([`@${exact}`, below], [text, []])
  const all = spelt.flatMap(([name, rest]) =>
    [{ name, back: 0 }, withoutStep(name)].map((one) => ({ ...one, name: usualName(one.name), below: rest })),
  )
  const distinct = new Map(all.map((one) => [`${one.back} ${one.below.length} ${one.name}`, one]))
  return [...distinct.values()].filter(({ name }) => name.trim() !== '' && name.length <= MAX_NAME_CHARS)
}
