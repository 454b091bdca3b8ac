import { entries, type Tree } from '../../../../../consensus/cell-state/index.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { unlessAborted } from '../../../../../protocols/shared/unless-aborted.ts'
import { ClaimEdit, pinChangesOf, without } from '../../../../files/pins/index.ts'
import { peerIdNamed } from '../../../../mesh/membership/index.ts'
import { changeRequest, records } from '../commands.ts'
import { recordKey } from '../format/root.ts'
import { claimantOf, type CellPorts } from './change.ts'

const PINS_AT_ONCE = 32
const SITE_MS = 10_000
const CLAIMS = 'pin-claim/'

/**
 * Removes a record with all its pins. The pins are found in the agreed state, so this also works if blocks of the index
 * are lost. The record goes last, so a removal that was cut off can be repeated.
 *
 * @param site - a name or a peer id
 * @returns the number of blocks
 */
export async function forget(ports: CellPorts, name: string, site: string, signal: AbortSignal): Promise<number> {
  const { cellState, membership } = ports.node
  const cell = cellState!
  await cell.read()
  const peerId = await peerIdOf(ports, name, site, signal)
  const key = recordKey(name, peerId)
  const by = claimantOf(key)
  let count = 0
  for (let record; (record = records.get(cell.tree, key)) !== undefined;) {
    const cids = claimedBy(cell.tree, by)
    try {
      do {
        signal.throwIfAborted()
        const edit = new ClaimEdit(cell.tree)
        for (const cid of cids.splice(0, PINS_AT_ONCE)) {
          const pin = edit.get(cid)
          edit.put(cid, pin && without(pin, (claim) => claim.by === by))
        }
        const pins = pinChangesOf(edit, membership.self.peerId)
        await cell.submit(changeRequest(record, { key, record: cids.length > 0 ? record : null, pins, copies: [] }))
        count += pins.length
      } while (cids.length > 0)
      break
    } catch (error) {
      if (!/^E_(PIN|READINGS)_CHANGED$/.test(codeOf(error))) throw error
      await cell.read()
    }
  }
  await ports.node.pins?.removals?.forget(by)
  // Readers ask only the sites that have a record, so a site that goes on recording needs a new one at once.
  const deadline = anySignal([signal, AbortSignal.timeout(SITE_MS)])
  await unlessAborted(ports.reader.handIn({ signal: name, site: peerId }, deadline), deadline).catch(() => undefined)
  return count
}

function claimedBy(tree: Tree, by: string): string[] {
  const cids = []
  for (const [key] of entries(tree, { prefix: CLAIMS }))
    if (key.endsWith(`/${by}`)) cids.push(key.slice(CLAIMS.length, -by.length - 1))
  return cids
}

/** @param site - a name or a peer id */
export async function peerIdOf(
  { node, reader }: CellPorts,
  name: string,
  site: string,
  signal: AbortSignal,
): Promise<string> {
  const { membership } = node
  const sites = records.entries(node.cellState!.tree, undefined, `${name}/`).map(async ([key, { root }]) => {
    const peerId = key.slice(name.length + 1)
    const signed = () =>
      reader.root(membership.self.cell, root, signal).then(
        ({ siteName }) => siteName,
        () => '',
      )
    return { peerId, name: membership.member(peerId)?.name ?? (await signed()) }
  })
  const known = await Promise.all(sites)
  const peerId = peerIdNamed(known, site)
  if (peerId !== undefined) return peerId
  const names = known.slice(0, 16).map((one) => one.name || one.peerId)
  throw new CodedError('E_NOT_KEPT', `this cell keeps no readings of ${name} from ${site}`, {
    hint:
      names.length > 0 ? `it keeps those of ${names.join(', ')}` : 'run the command on a full node of the site’s cell',
  })
}
