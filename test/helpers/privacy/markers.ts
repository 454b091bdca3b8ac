import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { CID } from 'multiformats/cid'
import { listFiles } from '../../simulation/world/files.ts'

/** Base64 spells the same bytes in three ways, depending on what comes before them. */
function inBase64(bytes: Buffer): string[] {
  return [0, 1, 2].map((skip) => bytes.toString('base64', skip, bytes.length - ((bytes.length - skip) % 3)))
}

/** Bytes that stand for one piece of a cell's data each, and the places where they have been seen. */
export class Markers {
  readonly #forms = new Map<string, Buffer[]>()
  /** By node and marker, the first protocol or file in which it was seen. */
  readonly #seen = new Map<string, Map<string, string>>()

  get labels(): string[] {
    return [...this.#forms.keys()]
  }

  /** @returns a word that is valid as any kind of name */
  text(label: string): string {
    const word = `m${hash('sha256', label).slice(0, 15)}`
    this.bytes(label, Buffer.from(word))
    return word
  }

  /** @returns a reading, which travels as a double in either byte order, or as text */
  number(label: string): number {
    const value = Number.parseInt(hash('sha256', label).slice(0, 10), 16) / 1e7
    const bytes = Buffer.from(Float64Array.of(value).buffer)
    this.#forms.set(label, [bytes, Buffer.from(bytes).reverse(), Buffer.from(`${value}`)])
    return value
  }

  /** For a CID that the askers do not know. */
  cid(label: string, cid: string): void {
    this.#forms.set(label, [Buffer.from(cid), Buffer.from(CID.parse(cid).multihash.digest)])
  }

  bytes(label: string, bytes: Buffer): void {
    this.#forms.set(
      label,
      [bytes, bytes.toString('hex'), ...inBase64(bytes)].map((form) => Buffer.from(form)),
    )
  }

  search(node: string, place: string, bytes: Buffer): void {
    const seen = this.#seen.get(node) ?? new Map()
    this.#seen.set(node, seen)
    for (const [label, forms] of this.#forms)
      if (!seen.has(label) && forms.some((form) => bytes.includes(form))) seen.set(label, place)
  }

  searchDisk(node: string, directory: string): void {
    for (const { path, size } of listFiles(directory)) if (size > 0) this.search(node, path, readFileSync(path))
  }

  /** @returns by label, where the node has seen each marker */
  seenBy(node: string): Record<string, string> {
    return Object.fromEntries(this.#seen.get(node) ?? [])
  }
}
