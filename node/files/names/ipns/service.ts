import { privateKeyFromProtobuf, privateKeyToProtobuf } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { requestOf, sleeps } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { notInCell, secretsOf } from '../../../mesh/cell/index.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { servePeer } from '../../../base/http/peer-route.ts'
import { ALL_RESOURCES, demand } from '../../../base/http/rights.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import { markAsForeign, timeOf } from '../../pins/index.ts'
import { agreedNames } from '../../pins/index.ts'
import type { OwnNames } from '../own-names.ts'
import { askRecord } from '../peer-routes.ts'
import type * as routes from '../routes.ts'
import { mayReadName } from '../sharing.ts'
import { mayReadSome } from '../writers.ts'
import { addressOf, ipnsPath, keyIn } from './address.ts'
import { askCellsForRecord } from './cell-records.ts'
import { checkIpns } from './checks.ts'
import { imports, nameUnpublish, publications } from './commands.ts'
import { IpnsResolver, refuseUnknownAddress } from './resolver.ts'
import type { MakeSet } from '../follow-service.ts'
import { NAME } from '../commands.ts'
import { IpnsImporter } from './importer.ts'
import { createLookup, type IpnsNames } from './lookup.ts'
import { OutsideRecords } from './outside.ts'
import { IpnsPublisher } from './publisher.ts'
import { readRecord, refuseOlder } from './record.ts'

const EVERY_MS = 2_000
const OUTSIDE_MS = 60_000

export interface Ipns extends Pick<RunningFeature, 'tasks' | 'checks' | 'onRewind'> {
  readonly handlers: Handler[]
  readonly resolver: IpnsResolver
  readonly lookup: IpnsNames
  serveRoutes(route: typeof routes): Handler[]
  /** Returns the IPNS name under which a name of the cell is published, and the one that it follows. */
  about(name: string): { ipns: string | null; follows: { ipns: string; sequence: string; seen: string } | null }
  /** A name that is set by hand follows nobody any more. */
  onSet(name: string): Promise<void>
}

type Cell = NonNullable<NodeContext['cellState']>

/** IPNS names: those of others, and names of the cell that others can follow. */
export function createIpns(node: NodeContext, own: OwnNames | undefined, makeSet: MakeSet): Ipns {
  const { cellState: cell } = node
  const { records } = node.network
  const ofCells = async (address: string, signal: AbortSignal): Promise<Uint8Array[]> => {
    const record = cell && own && (await publisher.recordOf(address))
    return record === undefined ? askCellsForRecord(node, address, signal) : [record]
  }
  const resolver: IpnsResolver = new IpnsResolver(
    { get: (...given) => records.get(...given), put: (...given) => records.put(...given), ofCells },
    node.content,
    (address) => cell && ownCid(cell, address),
    node.clock.latest,
  )
  const outside = new OutsideRecords(node, resolver)
  const lookup = createLookup(cell, resolver, outside)
  if (cell === undefined || own === undefined) return withoutCell(node, resolver, lookup)
  const { peerId: self } = node.membership.self
  const log = node.log.forComponent('kairos:names')
  const publisher = new IpnsPublisher(cell, secretsOf(node), resolver, log)
  node.clock.onChange(() => publisher.renewAll())
  const importer = new IpnsImporter(cell, self, resolver, node.events, log, node.clock.now)
  return {
    resolver,
    lookup,
    handlers: [
      servePeer(askRecord, async ({ params }, { peerId }) => {
        return (await publisher.recordOf(params.address, (name) => mayReadName(node, peerId, name))) ?? null
      }),
    ],
    tasks: [
      { name: 'published names', everyMs: EVERY_MS, run: (signal) => publisher.run(signal) },
      { name: 'imported names', everyMs: EVERY_MS, run: (signal) => importer.run(signal) },
      {
        name: 'names from outside',
        everyMs: OUTSIDE_MS,
        delayMs: EVERY_MS,
        run: (signal) => outside.refresh(cell, signal),
      },
    ],
    onRewind: async (generation) => (generation.by === self ? publisher.skipLostSequences(generation) : undefined),
    checks: () => checkIpns(cell.tree, hasOtherHolder(node, cell) ? publisher.untaken : [], node.clock.now()),
    serveRoutes: (route) => [
      ...publishing(route, node, makeSet, cell, publisher),
      ...importing(route, node, own, cell, { resolver, importer, outside }),
    ],
    about: (name) => aboutIn(cell, name),
    onSet: async (name) => {
      if (imports.get(cell.tree, name) !== undefined) await importer.end(name)
    },
  }
}

function withoutCell(node: NodeContext, resolver: IpnsResolver, lookup: IpnsNames): Ipns {
  const refuse = (): never => {
    throw notInCell(node)
  }
  const serveRoutes: Ipns['serveRoutes'] = (route) =>
    [route.publishName, route.unpublishName, route.readNameKey, route.importName, route.readNameRecord].map((one) =>
      serve(one, refuse),
    )
  return {
    resolver,
    lookup,
    handlers: [],
    serveRoutes,
    about: () => ({ ipns: null, follows: null }),
    onSet: async () => undefined,
  }
}

/** Whether another node should have taken a record. Light nodes store none, and a member that sleeps may be away. */
function hasOtherHolder({ membership }: NodeContext, { tree }: Cell): boolean {
  const others = membership.members().filter(({ peerId }) => peerId !== membership.self.peerId)
  return others.some(({ peerId, role }) => role !== 'light' && !sleeps(tree, peerId))
}

function aboutIn({ tree }: Cell, name: string): ReturnType<Ipns['about']> {
  if (!NAME.test(name)) return { ipns: null, follows: null }
  const published = publications.get(tree, name)
  const followed = imports.get(tree, name)
  return {
    ipns: published === undefined ? null : `/ipns/${published.address}`,
    follows:
      followed === undefined
        ? null
        : { ipns: `/ipns/${followed.address}`, sequence: followed.sequence, seen: timeOf(followed.seen) },
  }
}

/** What a name that this cell publishes stands for now: nobody need be asked for it. */
function ownCid({ tree }: Cell, address: string): string | undefined {
  for (const [name, published] of publications.entries(tree))
    if (published.address === address) return agreedNames.get(tree, name)?.[0]?.[0]
  return undefined
}

function publishing(
  route: typeof routes,
  { events, membership }: NodeContext,
  makeSet: MakeSet,
  cell: Cell,
  publisher: IpnsPublisher,
): Handler[] {
  const { peerId: by } = membership.self
  return [
    serve(route.publishName, async ({ params: { name, key }, signal, asker }) => {
      const given = key === undefined ? undefined : privateKeyIn(Buffer.from(key, 'base64'))
      await makeSet(name, asker)
      const { address, cid, record, holders } = await publisher.publish(name, signal, given)
      const ipns = `/ipns/${address}`
      events.publish('name', { change: 'published', name, cid, ipns, by })
      return { name, ipns, cid, sequence: record.sequence.toString(), expires: timeOf(record.expires), holders }
    }),
    serve(route.unpublishName, async ({ params: { name } }) => {
      await cell.read()
      const { ipns } = aboutIn(cell, name)
      if (ipns === null) throw unpublished(name)
      await cell.submit(requestOf(nameUnpublish, { name }))
      events.publish('name', { change: 'unpublished', name, ipns, by })
      return { name, ipns }
    }),
    serve(route.readNameKey, async function* ({ params: { name, stale } }) {
      if (stale !== true) await cell.read()
      if (aboutIn(cell, name).ipns === null) throw unpublished(name)
      yield privateKeyToProtobuf(await publisher.keyOf(name))
    }),
  ]
}

function importing(
  route: typeof routes,
  { content }: NodeContext,
  own: OwnNames,
  cell: Cell,
  { resolver, importer, outside }: { resolver: IpnsResolver; importer: IpnsImporter; outside: OutsideRecords },
): Handler[] {
  return [
    serve(route.importName, async ({ params: { ipns, name, record, outside: isOutside }, caller, signal, asker }) => {
      const hint =
        'the owner of an IPNS name can point it to any private content, so importing it needs all of content.read'
      if (mayReadSome(caller)) demand(caller, 'content.read', ALL_RESOURCES, hint)
      own.checkNew(name)
      const [text = ipns] = ipnsPath(ipns) ?? []
      const key = keyIn(text)
      const given = record === undefined ? undefined : await readRecord(key, Buffer.from(record, 'base64'))
      const found = await resolver.find(key, signal, { isFresh: true })
      if (given !== undefined) {
        await cell.read()
        const followed = imports.get(cell.tree, name)
        refuseOlder(given, found, followed?.address === addressOf(key) ? BigInt(followed.sequence) : 0n)
        await resolver.publish(key, given, signal)
      }
      if (isOutside === true) await outside.fetch(`/ipns/${text}`, asker)
      await cell.read()
      await content.guardOf(asker)?.noteForeign(name, signal)
      await markAsForeign(cell, `@${name}`)
      const { cid, was } = await importer.follow(name, addressOf(key), asker)
      await outside.mark(cell, name, isOutside === true ? addressOf(key) : null)
      return { name, cid, was, follows: aboutIn(cell, name).follows! }
    }),
    serve(route.readNameRecord, async function* ({ params: { name }, signal }) {
      const [text] = ipnsPath(name) ?? ipnsPath(aboutIn(cell, name).ipns ?? '') ?? []
      if (text === undefined) throw unpublished(name)
      const key = keyIn(text)
      yield ((await resolver.find(key, signal, { isFresh: true })) ?? refuseUnknownAddress(text)).bytes
    }),
  ]
}

/** @throws {CodedError} E_KEY_INVALID */
function privateKeyIn(bytes: Uint8Array): Ed25519PrivateKey {
  let found = 'what was given is no key'
  try {
    const key = privateKeyFromProtobuf(bytes)
    if (key.type === 'Ed25519') return key
    found = `the key has the type ${key.type}, but only ed25519 keys are accepted`
  } catch {
    // Refused below.
  }
  throw new CodedError('E_KEY_INVALID', found, {
    hint: `give a key file that \`ipfs key export NAME\` or ${kairos('name key NAME')} wrote`,
  })
}

function unpublished(name: string): CodedError {
  return new CodedError('E_NAME_NOT_PUBLISHED', `${name} is not published`, {
    hint: `to publish it: ${kairos(`name publish ${name}`)}`,
  })
}
