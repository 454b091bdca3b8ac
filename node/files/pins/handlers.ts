import { kairos } from '../../../protocols/shared/advice.ts'
import { contentPath, isCid } from '../../../protocols/shared/content-path.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import { serve, type Call } from '../../base/http/serve.ts'
import { answerPins } from './answers.ts'
import { checkPins } from './checks.ts'
import { requireOwnersRights } from './claims/owners.ts'
import { claimedPinOf, pinCidOfText } from './documents.ts'
import { marksAskedBy, requireMayShare } from './marks/mark-rights.ts'
import { markedPin, markedStatus } from './marks/marked-documents.ts'
import { observePins } from './metrics.ts'
import { requirePinnableHere } from './pinnable.ts'
import { withSizes } from './sizes.ts'
import type * as routes from './routes.ts'
import type { PinDocument, PinImportRow, PinListDocument } from './schemas.ts'
import { readsOf, type PinOperations, type PinReads } from './types.ts'
import { pinsOf } from './unavailable.ts'
import { copiesOf, isHeldBack } from './copies/hosted.ts'
import { movePin } from './copies/until-held.ts'
import { isCellAway } from './errands.ts'
import { pinHosting, pinNames, pinSharing } from './optional.ts'

/** Serves the routes of the pins, which `start.ts` has opened. */
export function create(node: NodeContext): RunningFeature {
  const pins = pinsOf(node)
  if (node.pins !== undefined)
    observePins(node.metrics, { pins: node.pins, content: node.content, cell: node.cellState })
  const reads = (stale: boolean | undefined): PinReads => readsOf(pins, stale)
  return {
    answers: { pins: answerPins(node) },
    serveRoutes: async (route: typeof routes) => [
      (await import('./add/serve-adding.ts')).serveAdding(node),
      serve(route.listPins, (call) => list(node, call)),
      serve(route.getPin, async ({ params: { path, stale }, signal, asker }) => {
        const pin = markedPin(node, await reads(stale).get(path, asker))
        const isCounted = node.cellState !== undefined && mayHaveHosts(node, pin.cid)
        const { total } = isCounted ? await reads(stale).status(pin.cid, { local: false, waitMs: 1000 }, asker) : pin
        return (await withTenantsTotals(node, [{ ...pin, ...(total && { total }) }], signal))[0]!
      }),
      serve(route.addPin, (call) => add(node, call)),
      serve(route.removePin, (call) => remove(node, call)),
      serve(route.updatePin, (call) => update(node, call)),
      serve(route.showPinStatus, async ({ params: { path, local, stale }, signal, asker }) => {
        const status = markedStatus(node, await reads(stale).status(path, { local }, asker))
        return local ? status : (await withTenantsTotals(node, [status], signal))[0]!
      }),
      serve(
        route.listPinStatuses,
        async ({ params: { limit, after, order, local, stale, ...filter }, signal, asker }) => {
          const page = await reads(stale).statuses(
            withNames(filter),
            { ...pageOf({ limit, after, order }), local },
            asker,
          )
          const statuses = page.statuses.map((status) => markedStatus(node, status))
          return { ...page, statuses: local ? statuses : await withTenantsTotals(node, statuses, signal) }
        },
      ),
      serve(route.recoverPins, ({ params: { path, local }, asker }) => pins.recover(path, { local }, asker)),
      serve(route.verifyPin, ({ params: { path, repair }, asker }) => pins.verify(path, { repair }, asker)),
      serve(route.planRepairs, ({ params }) => reads(params.stale).plan(params.limit)),
      serve(route.exportPins, ({ params, asker }) => reads(params.stale).export(asker)),
      serve(route.importPins, (call) => importOf(pins, call)),
    ],
    checks: () => checkPins(node),
  }
}

async function list(node: NodeContext, { params, signal, asker }: Call<ParamsOf<typeof routes.listPins>>) {
  const { limit, after, order, local, stale, sizes, ...given } = params
  const reads = readsOf(pinsOf(node), stale)
  const [filter, where] = [{ ...withNames(given), ...(local && { local }) }, pageOf({ limit, after, order })]
  const page = await reads.list(filter, where, asker)
  const deferred = local || stale ? await deferredPins(node, filter, page) : []
  const found = page.pins.map((pin) => markedPin(node, pin))
  const statuses = (waitMs: number, until: AbortSignal) =>
    reads.statuses(filter, { ...where, local, waitMs }, { ...asker, signal: until })
  if (!sizes) return { ...page, pins: [...found, ...deferred] }
  const hasHosts = found.some(({ cid }) => mayHaveHosts(node, cid))
  const sized = await withSizes(found, node.content.local, hasHosts, statuses)
  const memory = (await node.pins?.countHidden?.())?.agreed
  return {
    ...page,
    pins: [...(await withTenantsTotals(node, sized, signal)), ...deferred],
    ...(memory ? { memory } : {}),
  }
}

function withNames<Filter extends routes.PinFilter>(filter: Filter): Filter {
  return filter.name === undefined ? filter : { ...filter, withNames: true }
}

/** A light node cannot tell without asking. */
function mayHaveHosts({ cellState }: NodeContext, cid: string): boolean {
  return cellState === undefined || copiesOf(cellState.tree, cid).length > 0
}

/** Only a tenant knows all copies of its shared names, so their hosts ask it. */
async function withTenantsTotals<D extends { cid: string; name: string }>(
  node: NodeContext,
  pins: D[],
  signal: AbortSignal,
): Promise<D[]> {
  const tenantOf = ({ name }: D): string | undefined => /^@([a-z0-9-]+)\//.exec(name)?.[1]
  const cells = new Set(pins.flatMap((pin) => tenantOf(pin) ?? []))
  if (cells.size === 0) return pins
  const { rows } = await (await node.load(pinNames)).sharedBy([...cells], signal)
  return pins.map((pin) => {
    const { total } = rows.find(({ cid, name }) => cid === pin.cid && `@${name}` === pin.name) ?? {}
    if (total !== undefined) return { ...pin, total }
    return tenantOf(pin) === undefined ? pin : { ...pin, uncounted: tenantOf(pin) }
  })
}

/** The pins that the cell does not know yet come after the last page. */
async function deferredPins({ pins }: NodeContext, filter: routes.PinFilter, { next }: PinListDocument) {
  return next === null && pins !== undefined ? pins.deferred.list(filter) : []
}

async function remove(
  node: NodeContext,
  { params: { path: text, ...given }, asker }: Call<ParamsOf<typeof routes.removePin>>,
) {
  const { path, name } = contentPath(text) === undefined ? await node.use(pinNames).meant(text, asker) : { path: text }
  const which = { ...given, dropsVersions: true, ...(name !== undefined && { name }) }
  const deferred = await node.pins?.deferred.cancel(pinCidOfText(path), name)
  return pinsOf(node)
    .remove(path, asker, which)
    .catch((error: unknown) => {
      if (deferred !== undefined && codeOf(error) === 'E_PIN_UNKNOWN') return deferred
      if (deferred === undefined || !isCellAway(error)) throw error
      const message = `this node no longer keeps ${deferred.cid}, but its cell may still have a pin of it: ${messageOf(error)}`
      throw new CodedError(codeOf(error), message, { hint: 'run the command again when the cell is back' })
    })
}

type AddCall = Call<ParamsOf<typeof routes.addPin>>

async function add(node: NodeContext, call: AddCall) {
  const { with: hosts = [], without = [], share, confirmShare: confirm = false, ...params } = call.params
  const { caller, signal, asker } = call
  if (confirm && share === undefined) throw new CodedError('E_PARAMETER', '--confirm-share needs --share')
  if (hosts.length + without.length === 0 && share === undefined) return addHere(node, { caller, asker, params })
  if (params.local === true)
    throw new CodedError('E_PARAMETER', 'only the pins of a cell can be shared or have hosts: leave out --local')
  if (share !== undefined) await requireMayShare(node, caller, { share, confirmShare: confirm })
  if (hosts.some((host) => without.includes(host)))
    throw new CodedError('E_PARAMETER', 'a cell is named in both --with and --without')
  if (without.length > 0) await requireMayUnhost(node, call)
  const { wait, ...unwaited } = params
  // Releasing a copy adds no claim, which would keep the content for good.
  const isRelease =
    hosts.length === 0 &&
    share === undefined &&
    Object.keys(unwaited).every((key) => key === 'path' || key === 'keepExpiry')
  const known = isRelease ? await knownPin(node, call) : undefined
  const pin = known
    ? markedPin(node, known)
    : ((await addHere(node, { caller, asker, params: unwaited })) as PinDocument)
  // A restored cell has forgotten the pin, which exists here only to give the answer its form.
  if (isRelease && !known) await pinsOf(node).remove(pin.cid, asker)
  const gives = hosts.length > 0 || share?.some((cell) => cell !== 'none') === true
  if (gives && !confirm && !isCid(params.path))
    await (await import('./add/add-marked.ts')).requireOwnPath(node, params.path, pin.cid, asker)
  const audience = share && (await (await node.load(pinSharing)).share({ cid: pin.cid, share, confirm }, asker))
  if (hosts.length + without.length > 0)
    await (await node.load(pinHosting)).place(pin.cid, { add: hosts, end: without }, asker)
  if (audience?.length === 0) delete pin.share
  if (wait === undefined || (isRelease && !known)) return audience?.length ? { ...pin, share: [...audience] } : pin
  const [{ waitForMarked }, { untilHosted }] = [
    await import('./add/add-marked.ts'),
    await import('./add/add-hosted.ts'),
  ]
  const look = async () => markedStatus(node, await pinsOf(node).status(pin.cid, { local: false }, asker))
  return untilHosted(waitForMarked(node, pin.cid, wait, asker), { hosts, look }, wait, signal)
}

function knownPin(node: NodeContext, { params, asker }: AddCall): Promise<PinDocument | undefined> {
  return pinsOf(node)
    .get(params.path, asker)
    .catch((error: unknown) => {
      if (codeOf(error) !== 'E_PIN_UNKNOWN') throw error
      return undefined
    })
}

/** A host's copy of a feature's pin is one of that feature's copies. */
async function requireMayUnhost(node: NodeContext, call: AddCall): Promise<void> {
  const pin = call.caller.may && (await knownPin(node, call))
  if (pin) requireOwnersRights(call.caller, [[pin.cid, claimedPinOf(pin), undefined]])
}

/** The new pin gets the hosts of the old one. */
function update(node: NodeContext, { params, asker }: Call<ParamsOf<typeof routes.updatePin>>) {
  const [pins, cell] = [pinsOf(node), node.cellState]
  return movePin(pins, [params.from, params.to, { keep: params.keep }], asker, async (from, to) => {
    const copies =
      cell === undefined ? (await pins.status(from, { local: false }, asker)).hosts : copiesOf(cell.tree, from)
    const hosts = copies?.map(({ host }) => host) ?? []
    if (cell !== undefined && hosts.some((host) => isHeldBack(cell.tree, from, host)))
      throw new CodedError('E_INVALID_INPUT', `both stay pinned, because a copy of ${from} at a host is unconfirmed`, {
        hint: `confirm or end it as ${kairos('share ls')} shows, and repeat the command`,
      })
    if (hosts.length > 0) await (await node.load(pinHosting)).place(to, { add: hosts, end: [] }, asker)
  })
}

async function addHere(node: NodeContext, { params, caller, asker }: Pick<AddCall, 'params' | 'caller' | 'asker'>) {
  const pins = pinsOf(node)
  const { path, wait, public: isPublic, confirmPublic, outside, maxBytes, keepExpiry, ...given } = params
  const options = keepExpiry ? given : { expiresInSeconds: 'never' as const, ...given }
  const marks = marksAskedBy(caller, { public: isPublic, confirmPublic, outside, maxBytes })
  await requirePinnableHere(node.content, path, options.mode).catch(async (error: unknown) => {
    // The check of what may be published refuses such content too, and its cause matters more.
    if (marks.public === true && confirmPublic !== true && outside !== true) return
    // A request without a mode leaves a direct pin as it is.
    const before = options.mode === undefined ? await pins.get(path, asker).catch(() => undefined) : undefined
    if (before?.mode !== 'direct') throw error
  })
  if (marks.public === undefined && outside !== true)
    return wait === undefined
      ? markedPin(node, await pins.add(path, options, asker))
      : pins.addAndWait(path, options, wait, asker)
  const { addMarked, waitForMarked } = await import('./add/add-marked.ts')
  const pin = await addMarked(node, path, { options, marks }, asker)
  return wait === undefined ? pin : waitForMarked(node, pin.cid, wait, asker)
}

function pageOf({
  limit,
  after,
  order,
}: { [K in keyof routes.PinPage]: routes.PinPage[K] | undefined }): routes.PinPage {
  return { limit: limit ?? 100, ...(after === undefined ? {} : { after }), ...(order === undefined ? {} : { order }) }
}

async function* importOf(
  pins: PinOperations,
  { upload, params, asker }: Call<ParamsOf<typeof routes.importPins>>,
): AsyncGenerator<PinImportRow> {
  const { readPinLines } = await import('./import/import-lines.ts')
  const leftOut = { indirect: 0 }
  for await (const row of pins.import(readPinLines(upload(), leftOut), params, asker))
    yield row.type === 'end' && leftOut.indirect > 0 ? { ...row, ...leftOut } : row
}
