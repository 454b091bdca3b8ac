// A data set is a shared name with its content and its copies at other operators (docs/features/sharing.md).
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import type { Call } from '../../../base/http/serve.ts'
import type { AddRow } from '../../content/index.ts'
import { OWNER } from '../claims/claims.ts'
import { pinCidOfText } from '../documents.ts'
import { requireMayShare } from '../marks/mark-rights.ts'
import { markedPin, markedStatus } from '../marks/marked-documents.ts'
import { pinNames } from '../optional.ts'
import type { AddPinRow, PinDocument } from '../schemas.ts'
import { pinsOf } from '../unavailable.ts'
import { untilHosted } from './add-hosted.ts'
import type { addContent } from './add-route.ts'

type AddCall = Call<ParamsOf<typeof addContent>>

/** Small copies are made within this time, so that `add` can tell of them and of a refusal without `--wait`. */
const PATIENCE_MS = 10_000

/** Adds content, and makes it the newest version of a shared name. */
export async function* addDataSet(
  node: NodeContext,
  call: AddCall,
  add: () => AsyncIterable<AddRow | AddPinRow>,
): AsyncGenerator<AddRow | AddPinRow> {
  const { params, caller, signal } = call
  const [pins, name] = [pinsOf(node), await checkRequest(node, call)]
  const roots = new Map<string, { wasPinned: boolean }>()
  for await (const row of add()) {
    if ('pending' in row)
      throw new CodedError(
        'E_NO_QUORUM',
        `${name} is not shared, because it is not pinned yet: ${row.pending.reason}`,
        {
          hint: 'this node keeps the content; run the command again when the cell is back',
        },
      )
    if (!('cid' in row)) continue
    // The pin is made only after the last of these rows.
    if (params.wrap ? row.path === '' : !row.path.includes('/'))
      roots.set(pinCidOfText(row.cid), { wasPinned: await isPinnedByOwner(node, row.cid, signal) })
    yield row
  }
  const [root, ...others] = roots
  if (root === undefined || others.length > 0)
    throw new CodedError('E_INVALID_INPUT', `the content is pinned but not shared, because ${name} needs one root`)
  const [cid, { wasPinned }] = root
  const change = { name, cid, ...(params.share && { share: params.share }), ...(params.with && { with: params.with }) }
  const names = await node.load(pinNames)
  await names.set(change, { caller, signal })
  // The name keeps a version for as long as it is needed. The claim that `add` has just made would keep it for ever.
  const isOfName = (await pins.get(cid, signal)).claims?.some(({ kind, id }) => kind === 'name' && id === name)
  if (isOfName && !wasPinned) await pins.remove(cid, signal)
  const isReadable = await names.untilReadable(name, signal)
  yield { pin: markedPin(node, await pins.get(cid, signal)), shared: { cell: node.membership.self.cell, isReadable } }
  yield* untilKept(node, cid, call)
}

/** Refuses what would fail later, before anything is read. @returns the name */
async function checkRequest(node: NodeContext, { params, caller }: AddCall): Promise<string> {
  const { sharedName: name = '', share, with: keepers } = params
  if (params.public || (params.expiresInSeconds ?? 'never') !== 'never')
    throw new CodedError('E_PARAMETER', 'a shared name cannot be combined with --for or --public', {
      hint: `leave them out; \`kairos name rm ${name}\` removes the name later, and \`kairos pin add @${name} --follow --public\` publishes it`,
    })
  const names = await node.load(pinNames)
  names.checkNew(name)
  for (const cells of [share, keepers]) if (cells !== undefined) await requireMayShare(node, caller, { share: cells })
  return name
}

function isPinnedByOwner(node: NodeContext, cid: string, signal: AbortSignal): Promise<boolean> {
  const isOwners = ({ claims }: PinDocument): boolean => claims?.some(({ kind }) => kind === OWNER) ?? true
  return pinsOf(node)
    .get(cid, signal)
    .then(isOwners, (error: unknown) => codeOf(error) !== 'E_PIN_UNKNOWN')
}

/** The cell goes on making the copies after this wait. Only a caller that has asked to wait fails for a missing one. */
async function* untilKept(node: NodeContext, cid: string, { params, signal }: AddCall): AsyncGenerator<AddPinRow> {
  const look = async () => markedStatus(node, await pinsOf(node).status(cid, { local: false }, signal))
  const status = await look()
  const hosts = status.hosts?.map(({ host }) => host) ?? []
  const timeoutMs = params.wait ? (params.waitTimeoutMs ?? Infinity) : PATIENCE_MS
  try {
    for await (const next of untilHosted([status], { hosts, look }, { timeoutMs }, signal)) {
      yield { status: next }
      if (!params.wait && !next.hosts?.some(({ state }) => state === 'fetching')) return
    }
  } catch (error) {
    if (params.wait || !/^E_(HOST_|TIMEOUT)/.test(codeOf(error))) throw error
  }
}
