import { randomBytes } from 'node:crypto'
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { pinOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { isNamed, parsePath } from '../../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import { ALL_RESOURCES, demand } from '../../../base/http/rights.ts'
import { names, demandNameIn } from '../../../files/names/index.ts'
import { requireNoPrivateLink, sharingRisk } from '../../../files/pins/index.ts'
import { MAX_SPEC_BYTES, type Terms } from './commands.ts'
import { otherCells } from './operators/checker.ts'
import type { JobRequest } from './routes.ts'
import { AFTER_INPUT, idOf, MAX_CID_LENGTH, type Spec } from './spec.ts'

type Request = JobRequest & { rerun?: boolean }

const invalid = (message: string, hint: string): CodedError => new CodedError('E_INVALID_INPUT', message, { hint })

const tooLarge = (): CodedError =>
  invalid(
    `the arguments, environment and input names of a job may take at most ${MAX_SPEC_BYTES} bytes`,
    'pass long values as an input, and many inputs as one directory',
  )

function checkedTerms(node: NodeContext, request: Request, held: Terms['held']): Terms {
  const { operators, agree = Math.floor(operators / 2) + 1, region, timeLimitSeconds } = request
  const labels = Object.entries(request.labels).map(([key, value]) => `${key}=${value}`)
  if (
    labels.length > 4 ||
    labels.some((label) => Buffer.byteLength(label) > 96) ||
    Buffer.byteLength(region ?? '') > 64
  )
    throw invalid(
      'a job may ask for 4 labels of 96 bytes each, and a region of 64 bytes',
      'use fewer or shorter labels',
    )
  if (agree > operators || 2 * agree <= operators)
    throw invalid(
      `${agree} of ${operators} operators is not a majority`,
      'the number that must agree has to be more than half of the operators, and at most all of them',
    )
  if (request.random && (operators > 1 || request.rerun))
    throw invalid(
      'runs of a job with --random give different results, so they cannot be compared',
      `leave out --random or ${operators > 1 ? '--operators' : '--rerun'}`,
    )
  const cells = otherCells(node).length + 1
  if (operators > cells)
    throw invalid(`the job needs ${operators} operators, but the mesh has ${cells}`, 'ask for fewer')
  const name = Buffer.from(request.name ?? '')
    .subarray(0, 61)
    .toString()
  return { name, labels, ...(region && { region }), held, isIdle: request.idle, timeLimitSeconds, operators, agree }
}

/** The operators that check a job get its inputs with all that they link to, and a stranger may have chosen those links. */
async function requireLendable(node: NodeContext, root: CID, signal: AbortSignal): Promise<void> {
  if ((await sharingRisk(node, `${root}`, signal)) === undefined) return
  const hint = (link: CID): string =>
    `check it with ${kairos(`ls ${root}`)}; to give them ${link} too, fetch the input with ${kairos('get')} and name the files`
  await requireNoPrivateLink(node, { root, audience: otherCells(node), hint }, signal)
}

/** Resolves the paths of a request, and notes which nodes hold its inputs. `request.after` must be a whole id. */
export async function submissionOf(
  node: NodeContext,
  request: Request,
  asker: Asker,
): Promise<{ id: string; spec: Uint8Array; terms: Terms; parsed: Spec }> {
  const { caller, signal } = asker
  const held = new Map<string, number>()
  async function resolve(given: string, isInput = true): Promise<string> {
    demand(caller, 'content.read', given)
    demandNameIn(caller, node, given)
    const path = isNamed(given) ? await node.use(names).resolvePath(given, asker) : given
    const { root, segments } = parsePath(path)
    const pin = pinOf(node.cellState!.tree, root.toV1().toString()) ?? pinOf(node.cellState!.tree, root.toString())
    const holders = pin?.allocations ?? ((await node.content.has(root)) ? [node.membership.self.peerId] : [])
    if (isInput) for (const holder of holders) held.set(holder, (held.get(holder) ?? 0) + 1)
    const cid = (segments.length === 0 ? root : await node.content.resolve(path, asker)).toV1().toString()
    await node.content.guardOf(asker)?.requireBelow(CID.parse(cid), { isNeeded: true }, signal)
    if (request.operators > 1) await requireLendable(node, root, signal)
    // No member could decode a job with a longer CID once it is agreed.
    if (cid.length <= MAX_CID_LENGTH) return cid
    throw invalid(
      `a CID in a job may have at most ${MAX_CID_LENGTH} characters`,
      `add the content with ${kairos('add')}`,
    )
  }
  const { args, env, after, memoryBytes, outputBytes, fuel, whenLocked } = request
  const given = Object.entries(request.inputs)
  if (given.length > 32) throw tooLarge()
  if (after !== undefined && AFTER_INPUT in request.inputs)
    throw invalid(`the input "${AFTER_INPUT}" is the result of the job that this one follows`, 'rename the input')
  // The job will read a result whose CID is not known yet, so no prefix can cover that of somebody else's job.
  if (after !== undefined && !caller.owns?.('content.read', after)) {
    demand(caller, 'content.read', ALL_RESOURCES)
    demand(caller, 'job.read', after)
  }
  const parsed: Spec = {
    v: 1,
    program: await resolve(request.program, false),
    inputs: Object.fromEntries(await Promise.all(given.map(async ([name, path]) => [name, await resolve(path)]))),
    ...(request.stdin !== undefined && { stdin: await resolve(request.stdin) }),
    ...(after !== undefined && { after }),
    ...(fuel !== undefined && { fuel }),
    ...(whenLocked !== undefined && { whenLocked }),
    ...(request.random && { random: randomBytes(16) }),
    args,
    env,
    memoryBytes,
    outputBytes,
  }
  const spec = dagCbor.encode(parsed)
  if (spec.length > MAX_SPEC_BYTES) throw tooLarge()
  const most = [...held].sort(([, a], [, b]) => b - a).slice(0, 8)
  return { id: idOf(spec), spec, parsed, terms: checkedTerms(node, request, most) }
}
