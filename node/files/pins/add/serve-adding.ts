import { suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { ALL_RESOURCES, mayAccess } from '../../../base/http/rights.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { mediaTypeOf } from '../../../base/http/media-type.ts'
import { CAR_TYPE, MULTIPART_TYPE, PATH_TYPE, TAR_TYPE, type ParamsOf } from '../../../base/http/route.ts'
import { serve, type Call, type Handler } from '../../../base/http/serve.ts'
import {
  onBases,
  readHandedFile,
  kuboLayout,
  readMultipart,
  cleanPath,
  readTar,
  type AddEntry,
} from '../../content/index.ts'
import { outsideIpfs, pinNames } from '../optional.ts'
import type { PinOptions } from '../schemas.ts'
import type { PinningAddOptions } from '../types.ts'
import { addOpenly, type Add } from './add-openly.ts'
import { addContent } from './add-route.ts'

/** Reads what `add` has sent, stores it and pins it. */
export function serveAdding(node: NodeContext): Handler {
  return serve(addContent, (call) => {
    const add: Add = (commit) => {
      const options = { ...addOptionsOf(node, call), ...(commit && { commit }) }
      const store = () => node.operations.content.add(entriesOf(call), options, call.asker)
      return call.params.bases ? onBases(node.content, call, store) : store()
    }
    const { public: isPublic, share, sharedName, with: keepers } = call.params
    const rows = isPublic || share || sharedName || keepers ? addOpenly(node, call, add) : add()
    return advisingOnRoom(node, call.caller, call.params.pin === undefined ? withoutPins(rows) : rows)
  })
}

/** A store that is full of old versions says so, with the command that drops them. */
async function* advisingOnRoom<Row>(node: NodeContext, caller: Caller, rows: AsyncIterable<Row>): AsyncIterable<Row> {
  try {
    yield* rows
  } catch (error) {
    const isFull =
      error instanceof CodedError &&
      /^E_(QUOTA|DISK_FULL)$/.test(error.code) &&
      mayAccess(caller, 'pin.read', ALL_RESOURCES)
    const advise = async () => (await node.load(pinNames)).versions?.adviseOnRoom()
    // A failure to advise must not hide the refusal.
    const advice = isFull ? await advise().catch(() => undefined) : undefined
    if (advice === undefined) throw error
    const { code, message, hint } = error as CodedError
    throw new CodedError(code, message, {
      hint: hint === undefined ? advice : suggest`${advice}; or ${hint}`,
      cause: error,
    })
  }
}

/** A program that has not asked about pins finds the root's CID in the last row. */
async function* withoutPins<Row extends object>(rows: AsyncIterable<Row>): AsyncIterable<Row> {
  for await (const row of rows) if (!('pin' in row)) yield row
}

type AddParams = ParamsOf<typeof addContent>

function entriesOf(call: Call<AddParams>): AsyncIterable<AddEntry> {
  if (isOf(call, MULTIPART_TYPE)) return readMultipart(call.upload(), call.header('content-type'))
  return isOf(call, TAR_TYPE)
    ? readTar(call.upload(), call.params.preserveMode || call.params.preserveMtime)
    : oneFile(call)
}

function isOf(call: Call<AddParams>, type: string): boolean {
  return mediaTypeOf(call.header('content-type')) === type
}

async function* oneFile(call: Call<AddParams>): AsyncIterable<AddEntry> {
  yield { path: cleanPath(call.params.name), content: isOf(call, PATH_TYPE) ? readHandedFile(call) : call.upload() }
}

function addOptionsOf(node: NodeContext, call: Call<AddParams>): PinningAddOptions {
  const { name, wrap, pin = true, pinName, wait, waitCopies, waitTimeoutMs, public: isPublic, ...rest } = call.params
  const {
    cidVersion,
    rawLeaves,
    bases,
    chunker,
    preserveMode,
    preserveMtime,
    share,
    sharedName,
    with: keepers,
    keep,
    allowEmpty,
    makesName = true,
    source,
    isNameFromPath,
    ...given
  } = rest
  const layout = kuboLayout({ cidVersion, rawLeaves, chunker, preserveMode, preserveMtime })
  const watchArchive = async () => (await node.load(outsideIpfs)).watchArchive()
  const archive = {
    car: true as const,
    watchArchive,
    ...((isPublic || share || sharedName || keepers) && { isSelfContained: true as const }),
  }
  // The one file of a request has one of these names if it has none.
  const isOfPaths =
    isOf(call, TAR_TYPE) || isOf(call, MULTIPART_TYPE) || source !== undefined || !['file', 'stdin'].includes(name)
  const isNameGiven = (pinName ?? sharedName) !== undefined && isNameFromPath !== true
  const naming = {
    isOfPaths,
    isNameGiven,
    ...(source !== undefined && { source }),
    ...(keep !== undefined && { keep }),
    ...(allowEmpty && { allowEmpty }),
  }
  const added = {
    ...(makesName && { naming }),
    wrapWithDirectory: wrap,
    ...(layout && { layout }),
    ...(bases && { bases }),
    ...(isOf(call, CAR_TYPE) && archive),
  }
  if (!pin) return added
  const options: PinOptions = {
    ...((pinName ?? sharedName) !== undefined && { name: (pinName ?? sharedName)! }),
    ...given,
    ...(isPublic && { publishes: true, marksPublic: true }),
  }
  if (!wait) return { ...added, pin: options }
  const copies = waitCopies === undefined ? {} : { copies: waitCopies }
  const timeout = waitTimeoutMs === undefined ? {} : { timeoutMs: waitTimeoutMs }
  return { ...added, pin: options, wait: { ...copies, ...timeout } }
}
