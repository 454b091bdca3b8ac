import { existsSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const FIXTURES = new URL('../fixtures/released/', import.meta.url)

/** The commits that were released, oldest first. What each of them offered and stored works for good. */
export const RELEASES: readonly string[] = [
  '6a3f853',
  '5d40c5f',
  '754b92c',
  '1d45bbe',
  '0d9f658',
  '0ff44b8',
  '69ccb81',
  '0b7743f',
]

export const isSince = (release: string, first: string): boolean => RELEASES.indexOf(release) >= RELEASES.indexOf(first)

/** The tier `full` runs these releases beside today's nodes, and opens the stores of all releases. */
export const RECENT_RELEASES: readonly string[] = RELEASES.slice(-2)

/** The tier `long` runs these releases beside today's nodes. */
export const OLDER_RELEASES: readonly string[] = RELEASES.slice(0, -2)

/** What a program that was written against a release can rely on. */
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

export function readSurface(release: string): Surface {
  return readFixture(release, 'surface.json') as Surface
}

/** The paths that a release exported, by entry point, in the form of `pathsOf`. */
export function readExports(release: string): Record<string, string[]> {
  return readFixture(release, 'exports.json') as Record<string, string[]>
}

/** The routes of the skills that a release did not name by their paths. The first releases had no skills. */
export function readSkills(release: string): Record<string, string> {
  return isSince(release, '754b92c') ? (readFixture(release, 'skills.json') as Record<string, string>) : {}
}

/** Names of types in the place of values. */
export type Shape = string | Shape[] | { [key: string]: Shape }

/** What nodes of a release answered, by role and request: the shape of the document, or of each row. */
export function readDocuments(
  release: string,
): Record<string, Record<string, { status: number; body?: Shape; rows?: Shape[] }>> {
  return readFixture(release, 'documents.json') as ReturnType<typeof readDocuments>
}

/** Bytes that nodes of a release sent, by the name of their codec. Not every release has such a recording. */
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
export function storeOf(release: string): string {
  return fileURLToPath(new URL(`${release}/store.tgz`, FIXTURES))
}
