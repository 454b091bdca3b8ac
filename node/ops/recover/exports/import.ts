import { pinOf, requestOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { counted } from '../../../base/cli/text.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { loadRescue } from '../../../base/host/rescue.ts'
import type { Asker } from '../../../base/http/caller.ts'
import { isSetName, nameSet, newestOf } from '../../../files/names/index.ts'
import { agreedNames } from '../../../files/pins/index.ts'
import type { ExportRow } from './differences.ts'

const AT_ONCE = 16

type Row<Type> = Extract<ExportRow, { type: Type }>

export function labelRow(row: Row<'name' | 'key' | 'pin'>): string {
  if (row.type === 'pin') return row.pin.cid
  return row.type === 'name' ? `@${row.name}` : Buffer.from(row.key, 'base64').toString('utf8', 0, 100)
}

/** A name or key that was written after the export stays as it is. @returns notes for the operator */
export async function importRows(node: NodeContext, read: () => AsyncIterable<ExportRow>, asker: Asker) {
  // A damaged line must end the import before it has changed anything.
  for await (const _ of read()) continue
  await node.cellState!.read()
  const { revokeToken, importKey } = await loadRescue()
  for await (const row of read()) {
    if (row.type === 'revocation') await revokeStranger(node, row)
    if (row.type === 'token') await revokeToken?.(node, row.revoked)
  }
  // The versions of names take over the claims of these pins.
  const notes = await importPins(node, read, asker)
  const passed = { count: 0, first: '' }
  const batch: Row<'name' | 'key'>[] = []
  const send = async (row: Row<'name' | 'key'>): Promise<void> => {
    asker.signal.throwIfAborted()
    if (await (row.type === 'name' ? setName(node, row, asker) : importKey?.(node, row))) return
    if (passed.count++ === 0) passed.first = labelRow(row)
  }
  for await (const row of read())
    if ('was' in row && batch.push(row) === AT_ONCE) await Promise.all(batch.splice(0).map(send))
  await Promise.all(batch.map(send))
  if (passed.count === 0) return notes
  return [
    ...notes,
    `The import has skipped ${counted(passed.count, 'value')} that changed after the export, such as ${passed.first}.`,
  ]
}

/** A member that the cell knows may have been taken for lost by mistake, so only `member rm` revokes it. */
async function revokeStranger({ cellState, membership }: NodeContext, { peerId }: Row<'revocation'>): Promise<void> {
  if (membership.verifier.findEntry(membership.self.cell, peerId)?.status === 'active') return
  const reason = 'revoked in another history'
  await cellState!.submit({ type: 'certificate-revoke', peerId, by: membership.self.peerId, reason })
}

async function setName(node: NodeContext, { name, cid, was, isAdded }: Row<'name'>, asker: Asker): Promise<boolean> {
  const { cellState, membership, operations } = node
  if (isAdded) {
    const now = newestOf(cellState!.tree, name)?.cid ?? null
    if (now !== was || isSetName(cellState!.tree, name)) return now === cid
    const { asked, expires } = pinOf(cellState!.tree, cid) ?? {}
    const terms = {
      replicationMin: asked?.min,
      replicationMax: asked?.max,
      expiresInSeconds: expires && Math.max(1, (expires - node.clock.latest()) / 1000),
    }
    // The pin of a version that has expired was not imported.
    if (asked !== undefined)
      await operations.pins.add(cid, { ...JSON.parse(JSON.stringify(terms)), added: { name } }, asker)
    return true
  }
  try {
    await cellState!.submit(requestOf(nameSet, { name, cid, was, by: membership.self.peerId }))
  } catch (error) {
    if (codeOf(error) !== 'E_NAME_CHANGED') throw error
  }
  return agreedNames.get(cellState!.tree, name)?.[0]?.[0] === cid
}

/**
 * This node gets a copy of each pin, because it may have the only one. A recovered cell has often lost members, so a pin
 * that wants too many copies gets a lower minimum.
 *
 * @returns notes for the operator
 */
async function importPins(
  { operations, membership }: NodeContext,
  read: () => AsyncIterable<ExportRow>,
  asker: Asker,
): Promise<string[]> {
  const [short, allocations] = [new Set<number>(), [membership.self.peerId]]
  let example = ''
  let refusal: CodedError | undefined
  async function* listLines(isRetry: boolean) {
    let line = 0
    for await (const row of read()) if (row.type === 'pin' && (short.has(++line) || !isRetry)) yield { ...row, line }
  }
  async function send(isRetry: boolean): Promise<void> {
    const rewrite = { allocations, ...(isRetry && { replicationMin: 1 }) }
    for await (const row of operations.pins.import(listLines(isRetry), rewrite, asker)) {
      if (row.type !== 'refused') continue
      if (row.code === 'E_PIN_SHORT' && !isRetry) {
        short.add(row.line)
        example ||= row.cid
      } else
        refusal ??= new CodedError(row.code, `the pin ${row.cid} was not imported: ${row.message}`, {
          hint: 'the export stays; remove the cause or that line of the export, and run the command again',
        })
    }
  }
  await send(false)
  if (short.size > 0) await send(true)
  if (refusal !== undefined) throw refusal
  if (short.size === 0) return []
  return [
    `The cell has too few members for the copies of ${counted(short.size, 'pin')}, such as ${example}, so the import has lowered the minimum to 1. ` +
      `Add members, and raise it again with ${kairos('pin add CID --rmin N')}.`,
  ]
}
