import * as dagCbor from '@ipld/dag-cbor'
import * as dagJson from '@ipld/dag-json'
import type { GCOptions, Helia } from '@helia/interface'
import type { CID } from 'multiformats/cid'
import * as json from 'multiformats/codecs/json'
import { sha512 } from 'multiformats/hashes/sha2'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { Audience } from '../../../base/host/audience.ts'
import type { Lifecycle } from '../../../base/host/lifecycle.ts'
import { requireRight } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { version } from '../../../base/host/version.ts'
import { OWNER } from '../../../base/http/caller.ts'
import { LevelDatastore } from '../../../base/storage/datastore.ts'
import { collectGarbage, type Content } from '../../../files/content/index.ts'
import { parseAudience } from '../../../mesh/shares/index.ts'
import { NodeBlocks } from './blocks.ts'
import { shareLibp2p, type ApplicationLibp2p } from './libp2p.ts'
import { PinnedElsewhere } from './pinned-elsewhere.ts'
import { createPins } from './pins.ts'
import { report } from './progress.ts'
import { startPubsub } from './pubsub.ts'
import { NEVER, unsupported } from './refusal.ts'
import { createRouting, requireDht, toHeliaRouter } from './routing.ts'

/** A Helia with the libp2p of the mesh. */
export interface NodeHelia extends Helia {
  libp2p: ApplicationLibp2p
}

export interface HeliaOptions {
  /** The other cells that may read its pins and take part in its topics and protocols: their names, or `mesh`. */
  share?: string | readonly string[]
}

/** A node has one Helia. Each call must name the same audience, so that no part of a program shares by accident. */
export function offerHelia(node: NodeContext, life: Lifecycle): (options?: HeliaOptions) => Promise<NodeHelia> {
  let first: { audience: Audience; helia: Promise<NodeHelia> } | undefined
  return async ({ share = [] } = {}) => {
    const words = [share].flat()
    if (words.length > 0) requireRight(node.membership.self.allow, ['share.write'])
    const audience = parseAudience(node.membership, words)
    first ??= { audience, helia: startHelia(node, life, audience) }
    if (first.audience.join() === audience.join()) return first.helia
    throw new CodedError(
      'E_INVALID_INPUT',
      `the node’s Helia is shared with ${first.audience.join(', ') || 'no other cell'}`,
      {
        hint: 'give the same `share` to each call of `node.helia()`',
      },
    )
  }
}

/**
 * The Helia of a program that embeds a node (docs/operate/packages.md, "Helia"). It is not the instance that runs bitswap, because
 * the pins and the collector of that one know nothing of the node's pins, and would delete their blocks.
 *
 * @throws {CodedError} E_NOT_IN_ROLE on a node that keeps no content, E_STOPPING
 */
async function startHelia(node: NodeContext, life: Lifecycle, audience: Audience): Promise<NodeHelia> {
  void node.content.local
  const { createHeliaLight } = await import('../../../files/content/helia-light.ts')
  const [blockstore, routing] = [new NodeBlocks(node.content), createRouting(node)]
  const [stopping, sweeps] = [new AbortController(), new Semaphore(1)]
  const elsewhere = new PinnedElsewhere(node.store('helia-pins'))
  const helia = createHeliaLight({
    datastore: new LevelDatastore(node.store('helia'), { sync: true }),
    codecs: [dagCbor, dagJson, json],
    hashers: [sha512],
    routers: [toHeliaRouter(routing)],
    logger: node.log,
  })
  // Helia swallows the errors of this call, and a refusal would look like content that nobody has.
  const findProviders = helia.routing.findProviders.bind(helia.routing)
  helia.routing.findProviders = async function* (cid, options) {
    requireDht(node, 'GET_PROVIDERS', options)
    yield* findProviders(cid, options)
  }
  // The start is not awaited as a step of the node, because a step that fails would stop the node.
  const { starting } = await life.hold(
    'helia',
    async () => ({ starting: startPubsub(node, audience, stopping.signal) }),
    async (held) => {
      stopping.abort(new CodedError('E_STOPPING', 'the node has stopped'))
      helia.status = 'stopped'
      helia.events.safeDispatchEvent('stop', { detail: helia })
      await (await held.starting).stop()
    },
  )
  const { pubsub } = await starting
  stopping.signal.throwIfAborted()
  const keepsItsOwn = (): never => unsupported('be extended', 'the node fetches only from its own mesh')
  return Object.assign(helia, {
    info: { name: 'kairos', version: version().version },
    status: 'started',
    blockstore,
    pins: createPins(node, audience, elsewhere),
    libp2p: shareLibp2p(node, audience, pubsub, routing),
    async gc(options = {}) {
      options.signal?.throwIfAborted()
      blockstore.release()
      await sweeps.run(() => sweep(node, helia, elsewhere, options))
    },
    async start() {
      if (stopping.signal.aborted) unsupported('start again', 'call `startNode`')
      // Libraries such as @helia/ipns begin their periodic work at this event.
      helia.events.safeDispatchEvent('start', { detail: helia })
      return helia as NodeHelia
    },
    stop: async () => unsupported('stop on its own', 'call `node.stop()`'),
    hasBlockBroker: (name) => name === 'bitswap',
    addRouter: keepsItsOwn,
    addBlockBroker: keepsItsOwn,
    addMixin: keepsItsOwn,
  } satisfies Partial<NodeHelia>) as NodeHelia
}

async function sweep(
  { api, content, log }: NodeContext,
  { pins }: Helia,
  elsewhere: PinnedElsewhere,
  options: GCOptions,
): Promise<void> {
  const { signal = NEVER } = options
  // The collector only counts what it deletes.
  const unpinned: CID[] = []
  for await (const { cid } of options.onProgress ? content.listBlocks(signal) : [])
    if (!(await content.local.isPinned(cid))) unpinned.push(cid)
  // A pin that is added during the listing must not count as ended.
  const ended = new Set<string>()
  for await (const [, root] of elsewhere.list()) ended.add(`${root}`)
  const lease = content.local.hold()
  try {
    // Collection must also work while the pins cannot be read. What it then frees of them has a copy in the cell.
    for await (const pin of pins.ls({ signal })) {
      ended.delete(`${pin.cid.toV1()}`)
      for await (const cid of listSpareCopies(pin, content, signal)) await lease.add(cid)
    }
  } catch (error) {
    ended.clear()
    log.forComponent('kairos:helia').warn('the spare copies of pins that others made are collected too', { error })
  }
  try {
    for await (const cid of elsewhere.prune((root) => ended.has(`${root}`))) await lease.add(cid)
    const { rows } = await api.call(collectGarbage, {}, { caller: OWNER, signal })
    for await (const _progress of rows);
  } finally {
    lease.release()
  }
  for (const cid of unpinned) if (!(await content.has(cid))) report(options, 'helia:gc:deleted', cid)
}

/** Lists the stored blocks of a pin that only other nodes hold. They are garbage to the node, but not to Helia. */
async function* listSpareCopies(
  { cid, depth }: { cid: CID; depth: number },
  content: Content,
  signal: AbortSignal,
): AsyncGenerator<CID> {
  if ((await content.has(cid)) && (await content.local.get(cid)) === undefined)
    yield* depth === 0 ? [cid] : content.local.storedBelow(cid, signal)
}
