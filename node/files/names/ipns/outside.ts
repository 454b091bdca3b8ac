import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ownWork, type Asker } from '../../../base/http/caller.ts'
import { outsideIpfs, outsideMarkOf, outsideMarks } from '../../pins/index.ts'
import { addressOf, ipnsPath, keyIn } from './address.ts'
import { imports, nameOutside, outsideImports } from './commands.ts'
import { isNewer, readRecord, type IpnsRecord } from './record.ts'
import type { IpnsResolver } from './resolver.ts'

/** How many IPNS names may stand for one another. */
const MAX_STEPS = 4

/** Brings IPNS records from the outside sources into the mesh, where names and pins follow them as usual. */
export class OutsideRecords {
  readonly #node: NodeContext
  readonly #resolver: IpnsResolver

  constructor(node: NodeContext, resolver: IpnsResolver) {
    this.#node = node
    this.#resolver = resolver
  }

  /**
   * Does nothing unless the text is an IPNS path.
   *
   * @throws {CodedError} E_NO_SOURCES; E_SOURCES_FAILED if neither a source nor the mesh has a valid record
   */
  async fetch(text: string, asker: Asker, steps = MAX_STEPS): Promise<void> {
    const [written] = ipnsPath(text) ?? []
    if (written === undefined || steps === 0) return
    const key = keyIn(written)
    const outside = await this.#node.load(outsideIpfs)
    outside.requireSources()
    const known = await this.#resolver.find(key, asker.signal)
    let newest: IpnsRecord | undefined = known
    const failures: string[] = []
    for (const answer of await outside.records(addressOf(key), asker.signal)) {
      try {
        if ('error' in answer) throw new Error(answer.error)
        const record = await readRecord(key, answer.bytes)
        if (isNewer(record, newest)) newest = record
      } catch (error) {
        failures.push(`${answer.source}: ${messageOf(error)}`)
      }
    }
    if (newest === undefined)
      throw new CodedError('E_SOURCES_FAILED', `no source has a record of ${text} (${failures.join('; ')})`, {
        hint: 'check the name, or add a source to ipfs.gateways or ipfs.routers',
      })
    // The record may name a path, whose directories the mesh must have before it can follow.
    if (ipnsPath(newest.value) === undefined) await outside.resolve(newest.value, asker)
    else await this.fetch(newest.value, asker, steps - 1)
    if (newest !== known) await this.#resolver.publish(key, newest, asker.signal)
  }

  /** Agrees on whether an imported name is refreshed from outside. @param address - null if it is not */
  async mark(cell: CellState, name: string, address: string | null): Promise<void> {
    if ((outsideImports.get(cell.tree, name) ?? null) !== address)
      await cell.submit(requestOf(nameOutside, { name, address }))
  }

  /** Every full node that has sources refreshes the records, because the leader may have none. */
  async refresh(cell: CellState, signal: AbortSignal): Promise<void> {
    const { tree } = cell
    const followed = outsideMarks.keys(tree, '@ipns/').filter((key) => outsideMarkOf(tree, key) !== undefined)
    const paths = new Set(followed.map((key) => `/${key.slice(1)}`))
    for (const [name, address] of outsideImports.entries(tree)) {
      if (imports.get(tree, name)?.address === address) paths.add(`/ipns/${address}`)
      else if (cell.isLeader) await this.mark(cell, name, null)
    }
    const log = this.#node.log.forComponent('kairos:names')
    for (const path of paths)
      await this.fetch(path, ownWork(signal)).catch((error: unknown) => {
        signal.throwIfAborted()
        log.debug('a name was not refreshed from outside', { path, reason: messageOf(error) })
      })
  }
}
