import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { jsonIn } from '../../../../protocols/shared/json-in.ts'
import { writeFileDurable } from '../../../base/storage/files.ts'
import { isMissing, storageError } from '../../../base/storage/storage-error.ts'
import { updatePath } from './places.ts'
import type { Anchor } from './view.ts'

/** The snapshot records the version of the targets, so these roles are enough to detect any rollback. */
const ROLES = ['root', 'timestamp', 'snapshot'] as const
type Role = (typeof ROLES)[number]

const metadata = z.object({ signed: z.object({ version: z.int(), expires: z.string() }) })
export type Edition = z.output<typeof metadata>['signed']

/** Reads the version and the expiry of a TUF file without verifying it. */
export function editionOf(bytes: Buffer | undefined): Edition | undefined {
  return metadata.safeParse(jsonIn(String(bytes))).data?.signed
}

/** The newest TUF metadata that this node has verified, starting from one chosen root. */
export class KeptMetadata {
  readonly #root: string
  readonly #anchor: Anchor

  constructor(root: string, anchor: Anchor) {
    this.#root = root
    this.#anchor = anchor
  }

  async edition(role: Role): Promise<Edition | undefined> {
    return editionOf(await readIfPresent(this.#file(role)))
  }

  /** Stores the chosen root, unless a release has already replaced it. */
  async begin(text: string): Promise<void> {
    if ((await this.edition('root')) === undefined) await writeFileDurable(this.#file('root'), text)
  }

  /** Copies a file into the directory of the TUF client. @returns whether it exists */
  async lend(role: Role, directory: string): Promise<boolean> {
    const bytes = await readIfPresent(this.#file(role))
    if (bytes !== undefined) await writeFile(join(directory, `${role}.json`), bytes)
    return bytes !== undefined
  }

  /**
   * Keeps what the TUF client has left in its directory. It writes a file there only when it has verified it.
   *
   * @param isRootOnly - the other files were not compared with the kept ones, and may be older
   */
  async keep(directory: string, isRootOnly: boolean): Promise<void> {
    for (const role of isRootOnly ? ROLES.slice(0, 1) : ROLES) {
      const verified = await readIfPresent(join(directory, `${role}.json`))
      // A full disk may have cut the file short.
      if (verified === undefined || editionOf(verified) === undefined) continue
      const kept = await readIfPresent(this.#file(role))
      if (kept?.equals(verified) !== true) await writeFileDurable(this.#file(role), verified)
    }
  }

  /** As `keep`, for a release that may yet be refused. A node without a stored root keeps only a change of root. */
  async advance(directory: string, isRootOnly: boolean): Promise<void> {
    const { version = 0 } = editionOf(await readIfPresent(join(directory, 'root.json'))) ?? {}
    if (version > this.#anchor.version || (await this.edition('root')) !== undefined)
      await this.keep(directory, isRootOnly)
  }

  #file(role: Role): string {
    return updatePath(this.#root, `${role}-${this.#anchor.digest.slice(0, 16)}.json`)
  }
}

function readIfPresent(file: string): Promise<Buffer | undefined> {
  return readFile(file).catch((error: unknown) => {
    if (isMissing(error)) return undefined
    throw storageError(error, file)
  })
}
