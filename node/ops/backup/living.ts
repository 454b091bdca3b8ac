import { Lookout } from '../../mesh/cell/index.ts'
import type { Frame } from './frames.ts'
import type { Verified } from './verify.ts'

const NETWORK_ROWS = '!network!'

/** Collects from the frames of a backup where the members of its cell could be reached. */
export class Whereabouts {
  readonly #rows = new Map<string, Uint8Array>()

  readonly onFrame = ({ section, rows }: Frame): void => {
    for (const [name, value] of section === 'db' ? rows : []) {
      const text = Buffer.from(name).toString()
      if (text.startsWith(NETWORK_ROWS)) this.#rows.set(text.slice(NETWORK_ROWS.length), Uint8Array.from(value))
    }
  }

  /** Call this when the backup has been verified. The node that has made it is sought too. */
  async createLookout(backup: Verified, signal: AbortSignal, excused?: readonly string[]): Promise<Lookout> {
    const { genesis, tree, files, header } = backup
    const lookout = new Lookout(genesis, signal, excused)
    lookout.addMembers(tree)
    lookout.addAddresses(files.addresses?.toString().split('\n') ?? [], header.peerId)
    lookout.addAddresses(files.members?.toString().split('\n') ?? [])
    await lookout.addRemembered({ get: async (name) => this.#rows.get(String(name)) })
    return lookout
  }
}
