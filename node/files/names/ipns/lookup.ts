import type { CellState } from '../../../mesh/cell/index.ts'
import { follows } from '../../pins/index.ts'
import { agreedNames } from '../../pins/index.ts'
import { addressOf, ipnsPath, keyIn } from './address.ts'
import { imports, publications } from './commands.ts'
import type { OutsideRecords } from './outside.ts'
import type { IpnsRecord } from './record.ts'
import type { IpnsResolver } from './resolver.ts'
import type { Asker } from '../../../base/http/caller.ts'

/** What other features can ask about IPNS names. An address is spelled `k51…`. */
export interface IpnsNames {
  /**
   * Returns the versions of an address that the cell publishes, imports or follows, newest first. `held` is the one that a
   * pin keeps until a newer one is complete. It asks nobody.
   */
  known(address: string): { versions: string[]; held: string | undefined } | undefined
  /** Lists those addresses, each with its CID and the lowest sequence number that its newest record can have. */
  all(): Iterable<{ address: string; cid: string; sequence: bigint }>
  /** Returns the address in `/ipns/…`, or that of a `@NAME` which the cell publishes or imports. */
  addressIn(path: string): string | undefined
  /** Turns `/ipns/KEY[/path]` into `CID[/path]`. */
  path(text: string, signal: AbortSignal): Promise<string>
  /** Returns the newest valid record in the mesh. Unless `isFresh` is set, it may come from a cache. */
  record(address: string, signal: AbortSignal, options?: { isFresh: boolean }): Promise<IpnsRecord | undefined>
  /** Brings the record of `/ipns/KEY` into the mesh. The caller must have checked the right `pin.outside`. */
  fetchOutside(text: string, asker: Asker): Promise<void>
}

export function createLookup(cell: CellState | undefined, resolver: IpnsResolver, outside: OutsideRecords): IpnsNames {
  return {
    known(address) {
      if (cell === undefined) return undefined
      const { tree } = cell
      const isIt = ([, one]: readonly [string, { address: string }]): boolean => one.address === address
      const [published] = publications.entries(tree).find(isIt) ?? []
      const [imported, record] = imports.entries(tree).find(isIt) ?? []
      const name = published ?? imported ?? `ipns/${address}`
      const { held, next } = follows.get(tree, name) ?? follows.get(tree, `ipns/${address}`) ?? {}
      const [newest = record?.cid, ...past] =
        published === undefined ? [] : (agreedNames.get(tree, published) ?? []).map(([cid]) => cid)
      if (published !== undefined && newest === undefined) return undefined
      const versions = [...new Set([newest, next, held, ...past])].filter((cid) => typeof cid === 'string')
      return versions.length === 0 ? undefined : { versions, held }
    },
    *all() {
      if (cell === undefined) return
      for (const entries of [publications.entries(cell.tree), imports.entries(cell.tree)])
        for (const [, { address, cid, sequence }] of entries) yield { address, cid, sequence: BigInt(sequence) }
      for (const name of follows.keys(cell.tree, 'ipns/')) {
        const { held, next } = follows.get(cell.tree, name)!
        const cid = next ?? held
        if (typeof cid === 'string') yield { address: name.slice('ipns/'.length), cid, sequence: 0n }
      }
    },
    addressIn(path) {
      const [key] = ipnsPath(path) ?? []
      if (key !== undefined) return addressOf(keyIn(key))
      const [, name] = /^@([^/]+)/.exec(path) ?? []
      if (cell === undefined || name === undefined) return undefined
      return (publications.get(cell.tree, name) ?? imports.get(cell.tree, name))?.address
    },
    path: (text, signal) => resolver.path(text, signal),
    record: (address, signal, options) => resolver.find(keyIn(address), signal, options),
    fetchOutside: (text, asker) => outside.fetch(text, asker),
  }
}
