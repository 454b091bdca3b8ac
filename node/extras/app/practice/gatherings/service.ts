import { randomBytes } from 'node:crypto'
import { z } from 'zod'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import type { RunningFeature } from '../../../../base/host/feature.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { serve, type Call } from '../../../../base/http/serve.ts'
import { knownCells } from '../../../../mesh/membership/index.ts'
import { addGlyph, getGlyph, listGlyphs } from '../../../../records/glyphs/index.ts'
import * as route from './routes.ts'

const ASK_MS = 3000
/** The most nodes whose announcements are remembered. */
const MAX_NODES = 256

const answer = z.object({ gatherings: z.array(route.announced).max(route.MAX_GATHERINGS) })
const invalid = (message: string, hint: string): CodedError => new CodedError('E_INVALID_INPUT', message, { hint })

/** A node stores the gatherings that it has announced, and asks the mesh for the others. */
export async function create(node: NodeContext): Promise<RunningFeature> {
  const [store, { self }, turns] = [node.store('gatherings'), node.membership, new Semaphore(1)]
  const stored = await store.get('all')
  let own: route.Announced[] = stored === undefined ? [] : JSON.parse(Buffer.from(stored).toString())
  /** The last answer of each node, so that a gathering outlasts the absence of its node. */
  const heard = new Map<string, route.Gathering[]>()
  const isAhead = ({ at, seconds }: route.Announced): boolean => Date.parse(at) + 1000 * seconds > node.clock.now()
  const change = (edit: (all: route.Announced[]) => route.Announced[]): Promise<void> =>
    turns.run(async () => {
      const next = edit(own.filter(isAhead))
      await store.put('all', Buffer.from(JSON.stringify(next)))
      own = next
    })
  async function askMesh(signal: AbortSignal): Promise<void> {
    for await (const { peerId, name, data } of node.operations.query('gatherings', { all: true }, signal)) {
      const gatherings = answer.safeParse(data).data?.gatherings.filter(isAhead)
      if (gatherings?.length === 0) heard.delete(peerId)
      else if (gatherings !== undefined && peerId !== self.peerId && (heard.has(peerId) || heard.size < MAX_NODES))
        heard.set(
          peerId,
          gatherings.map((one) => ({ ...one, node: name })),
        )
    }
  }
  return {
    answers: {
      async *gatherings(_params, { isOutsider }) {
        yield { gatherings: own.filter((one) => isAhead(one) && !(isOutsider && one.isPrivate)) }
      },
    },
    handlers: [
      serve(route.listGatherings, async ({ signal }) => {
        const soon = anySignal([signal, AbortSignal.timeout(ASK_MS)])
        await askMesh(soon).catch((error: unknown) => soon.aborted || Promise.reject(error as Error))
        for (const [peerId, some] of heard) if (!some.some(isAhead)) heard.delete(peerId)
        const all = [...own.map((one) => ({ ...one, node: self.name })), ...[...heard.values()].flat()]
        return { gatherings: all.filter(isAhead).sort((a, b) => Date.parse(a.at) - Date.parse(b.at)) }
      }),
      serve(route.addGathering, async (call) => {
        const added = await prepare(node, call)
        await change((all) => {
          if (all.length < route.MAX_GATHERINGS) return [...all, added]
          throw invalid(`this node already announces ${all.length} gatherings`, `use ${kairos('practice cancel ID')}`)
        })
        return { ...added, node: self.name }
      }),
      serve(route.cancelGathering, async ({ params: { id } }) => {
        const found = own.find((one) => one.id === id)
        if (found === undefined)
          throw invalid(
            `this node announces no gathering ${id}`,
            `${kairos('practice gatherings')} names the node of each`,
          )
        await change((all) => all.filter((one) => one !== found))
        return { ...found, node: self.name }
      }),
    ],
  }
}

/** Checks a new gathering, and shares its glyph if the caller asks for that. */
async function prepare(
  node: NodeContext,
  { params, caller, signal }: Call<z.output<typeof route.addGathering.params>>,
): Promise<route.Announced> {
  const [{ at, seconds, share }, options] = [params, { caller, signal }]
  const { cid, glyph } = (await node.api.call(getGlyph, { path: params.glyph }, options)).document
  const added = { id: randomBytes(4).toString('hex'), glyph: glyph.name, cid, at: new Date(at).toISOString(), seconds }
  if (at + 1000 * seconds <= node.clock.now())
    throw invalid(`a gathering at ${added.at} would already be over`, 'give a later time')
  const { rows } = await node.api.call(listGlyphs, { name: glyph.name, stale: true }, options)
  if (!(await Array.fromAsync(rows)).some((row) => row.cid === cid && !row.isShared)) return added
  if (share) return node.api.call(addGlyph, { glyph, share: 'mesh' }, options).then(() => added)
  if (knownCells(node).every((cell) => cell === node.membership.self.cell)) return { ...added, isPrivate: true }
  throw invalid(
    `${glyph.name} is private, so the other operators could not take part`,
    'give --share to share the glyph and its media with the mesh',
  )
}
