// A data set is a shared name with its content and its copies at other operators (docs/features/sharing.md).
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import type { Call } from '../../../base/http/serve.ts'
import type { AddRow } from '../../content/index.ts'
import { requireMayShare } from '../marks/mark-rights.ts'
import { markedPin, markedStatus } from '../marks/marked-documents.ts'
import { pinNames } from '../optional.ts'
import type { Addition, AddPinRow, PinDocument, PinOptions } from '../schemas.ts'
import { pinsOf } from '../unavailable.ts'
import { untilHosted } from './add-hosted.ts'
import type { Add } from './add-openly.ts'
import type { addContent } from './add-route.ts'

type AddCall = Call<ParamsOf<typeof addContent>>

/** Small copies are made within this time, so that `add` can tell of them and of a refusal without `--wait`. */
const PATIENCE_MS = 10_000

/** Adds content, and makes it the newest version of a shared name. */
export async function* addDataSet(node: NodeContext, call: AddCall, add: Add): AsyncGenerator<AddRow | AddPinRow> {
  const { params, signal, asker } = call
  const [pins, names, name] = [pinsOf(node), await node.load(pinNames), await checkRequest(node, call)]
  let made: PinDocument | undefined
  const commit = async (
    cid: string,
    { added = {}, mode: _mode, expiresInSeconds: _expires, ...pin }: PinOptions,
  ): Promise<PinDocument> => {
    const { name: named, keep, allowEmpty, ...about } = added
    if (named === undefined)
      throw new CodedError('E_INVALID_INPUT', `nothing was shared, because ${name} needs content with one root`)
    const how = { share: params.share, with: params.with, keep, allowEmpty }
    const version = await names.set({ name, cid, ...JSON.parse(JSON.stringify(how)), added: about, pin }, asker)
    await keepSpelling(node, name, cid, added, asker)
    return (made = { ...(await pins.get(cid, asker)), ...(version && { version }) })
  }
  for await (const row of add(commit)) {
    if ('pending' in row && made === undefined)
      throw new CodedError(
        'E_NO_QUORUM',
        `${name} is not shared, because it is not pinned yet: ${row.pending.reason}`,
        {
          hint: 'this node keeps the content; run the command again when the cell is back',
        },
      )
    if ('cid' in row) yield row
  }
  const isReadable = await names.untilReadable(name, signal)
  yield { pin: markedPin(node, made!), shared: { cell: node.membership.self.cell, isReadable } }
  yield* untilKept(node, made!.cid, call)
}

/** `--with` shares `Survey` as `survey`. If `Survey` is a name too, it must not stay behind at an older version. */
async function keepSpelling(
  node: NodeContext,
  name: string,
  cid: string,
  added: Addition,
  asker: Asker,
): Promise<void> {
  const spelt = added.isNameGiven ? name : (added.source?.split(/[/\\]/).at(-1) ?? name)
  if (spelt === name || spelt.toLowerCase() !== name) return
  const known = await (await node.load(pinNames)).meant(spelt, asker).catch(() => undefined)
  if (known?.name === spelt) await pinsOf(node).add(cid, { added: { ...added, name: spelt, isNameGiven: true } }, asker)
}

/** Refuses what would fail later, before anything is read. @returns the name */
async function checkRequest(node: NodeContext, { params, caller }: AddCall): Promise<string> {
  const { sharedName: name = '', share, with: keepers } = params
  if (params.public || (params.expiresInSeconds ?? 'never') !== 'never')
    throw new CodedError('E_PARAMETER', 'a shared name cannot be combined with --for or --public', {
      hint: `leave them out; ${kairos(`name rm ${name}`)} removes the name later, and ${kairos(`pin add @${name} --follow --public`)} publishes it`,
    })
  const names = await node.load(pinNames)
  names.checkNew(name)
  for (const cells of [share, keepers]) if (cells !== undefined) await requireMayShare(node, caller, { share: cells })
  return name
}

/** The cell goes on making the copies after this wait. Only a caller that has asked to wait fails for a missing one. */
async function* untilKept(
  node: NodeContext,
  cid: string,
  { params, signal, asker }: AddCall,
): AsyncGenerator<AddPinRow> {
  const look = async () => markedStatus(node, await pinsOf(node).status(cid, { local: false }, asker))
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
