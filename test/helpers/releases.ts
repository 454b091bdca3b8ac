import { existsSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const FIXTURES = new URL('../fixtures/released/', import.meta.url)

/** The commits that were released, oldest first. What each of them stored opens for good. */
export const RELEASES: readonly string[] = [
  '6a3f853',
  '5d40c5f',
  '754b92c',
  '1d45bbe',
  '0d9f658',
  '0ff44b8',
  '69ccb81',
  '0b7743f',
  '02169d5',
]

/**
 * Only this release shares a cell and a chain with today's nodes. Programs that follow its manual keep working. To break one on
 * purpose, take the name out of its lists.
 */
export const LAST_RELEASE = RELEASES.at(-1)!

/** What a program that was written against the last release can rely on. */
export interface Surface {
  commands: Record<
    string,
    {
      arguments: string[]
      choices?: (string[] | null)[]
      options: Record<string, { choices?: string[]; env?: string }>
    }
  >
  routes: Record<
    string,
    { policy: string; params: Record<string, 'required' | 'optional'>; accepts: string[]; produces: string[] }
  >
  keys: Record<string, { type: string; allowed: string; default: unknown }>
  errors: Record<string, [exit: number, status: number]>
  metrics: Record<string, { type: string; labels: string[] }>
}

export function readSurface(): Surface {
  return readFixture(LAST_RELEASE, 'surface.json') as Surface
}

/** The paths that the last release exported, by entry point, in the form of `pathsOf`. */
export function readExports(): Record<string, string[]> {
  return readFixture(LAST_RELEASE, 'exports.json') as Record<string, string[]>
}

/** The routes of the skills of the last release, by name. */
export function readSkills(): Record<string, string> {
  return readFixture(LAST_RELEASE, 'skills.json') as Record<string, string>
}

/** Names of types in the place of values. */
export type Shape = string | Shape[] | { [key: string]: Shape }

/** The shapes of the documents that a full node of the last release answered, by request. */
export function readDocuments(): Record<string, Shape> {
  return readFixture(LAST_RELEASE, 'documents.json') as Record<string, Shape>
}

/** Samples of what nodes of a release signed and others still keep, by the name of their codec. Not every release has such a recording. */
export function readFrames(release: string): Record<string, Uint8Array[]> {
  if (!existsSync(new URL(`${release}/frames.json`, FIXTURES))) return {}
  const frames = readFixture(release, 'frames.json') as Record<string, string[]>
  return Object.fromEntries(
    Object.entries(frames).map(([name, texts]) => [name, texts.map((text) => Buffer.from(text, 'base64'))]),
  )
}

function readFixture(release: string, name: string): unknown {
  return JSON.parse(readFileSync(new URL(`${release}/${name}`, FIXTURES), 'utf8'))
}

/** The archive of what nodes of a release had on their disks. */
export function storeOf(release: string, archive = 'store.tgz'): string {
  return fileURLToPath(new URL(`${release}/${archive}`, FIXTURES))
}
