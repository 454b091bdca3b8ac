/** The worker of the phone's page. It holds the key, runs the light node, and does all that the page asks for. */
import '../../polyfills.ts'
import '../../light/platform/no-eval.ts'
import { generateKeyPair, privateKeyFromRaw } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { checkpointOf, parseTicket, routesOf } from '../../../../../../../protocols/admission/index.ts'
import { CodedError } from '../../../../../../../protocols/shared/errors.ts'
import { firstHopOf } from '../../../../../../mesh/membership/join-attempt.ts'
import { redeemTicket } from '../../../../../../mesh/membership/join.ts'
import { callNode } from '../../../../../../mesh/calls/index.ts'
import { setUpMemberPush } from '../../../../../ops/channels/index.ts'
import type { LightError } from '../../light/messages.ts'
import { forgetAll, readPlace, writePlace } from '../../light/store.ts'
import type { PhoneCalls, PhoneFolder, PhoneMessage } from '../messages.ts'
import { forgetRecords, Records } from '../records.ts'
import { fetched, outgoing, told } from './disk.ts'
import { Downloads } from './downloads.ts'
import { folderRecords } from './home.ts'
import { Member } from './member.ts'
import { thumbnailOf } from './thumbnails.ts'
import { Uploads } from './uploads.ts'

/** The version of the software, inserted by the build. */
declare const VERSION: string

const TELL_MS = 100
const ASK_MS = 45_000

/** The page names its worker, so that the workers of two pages do not hear each other. */
const channel = new BroadcastChannel(self.name)
/** `joined` is the ticket that was redeemed. `joining` also has its key, so a lost answer does not use the ticket up. */
const tickets = new Records<{ ticket: string; key?: Uint8Array }>('ticket')
const [uploads, downloads] = [new Uploads(tellSoon), new Downloads(tellSoon)]

let member: Member | undefined
let joined: { name: string | null; ticket: string | null } = { name: null, ticket: null }
let folders: PhoneFolder[] = []
/** Why the light node did not start. */
let failure: LightError | null = null
let isTelling = false

function say(message: PhoneMessage): void {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin
  channel.postMessage(message)
}

function tell(): void {
  isTelling = false
  const link = { isConnected: member?.isConnected ?? false, problem: failure ?? member?.problem ?? null }
  const files = {
    uploads: uploads.rows,
    kept: downloads.kept,
    outdated: [...downloads.outdated.values()],
    fetching: downloads.progress,
  }
  say({ type: 'state', state: { ...joined, ...link, folders, ...files } })
}

function tellSoon(): void {
  if (!isTelling) void started.then(() => setTimeout(tell, TELL_MS))
  isTelling = true
}

async function onChange(): Promise<void> {
  folders = await folderRecords.all()
  tellSoon()
}

async function start(): Promise<void> {
  const place = await readPlace()
  joined = { name: place?.name ?? null, ticket: (await tickets.get('joined'))?.ticket ?? null }
  await Promise.all([uploads.load(), downloads.load(), onChange()])
  member = place && (await Member.start(place, VERSION, { uploads, downloads, onChange }))
  failure = null
}

async function stop(): Promise<void> {
  await member?.stop()
  member = undefined
}

/** The host redeems the ticket itself if it may, and otherwise forwards the phone to the node that has invited it. */
async function join(ticket: string): Promise<void> {
  const parsed = parseTicket(ticket)
  const route = multiaddr(routesOf(parsed)[0] ?? '')
  if (!route.toString().includes('/tls/ws/')) throw new CodedError('E_TICKET_ALTERED', 'the ticket is not for a phone')
  await outgoing.requireWritable()
  const bootstrap = [...new Set([firstHopOf(route), route].map(String))]
  const earlier = await tickets.get('joining')
  const key = (earlier?.ticket === ticket && earlier.key) || (await generateKeyPair('Ed25519')).raw
  await tickets.set('joining', { ticket, key })
  const privateKey = privateKeyFromRaw(key) as Ed25519PrivateKey
  const name = `phone-${privateKey.publicKey.toString().slice(-6)}`
  const [at, signal] = [bootstrap.toReversed().map((address) => multiaddr(address)), AbortSignal.timeout(ASK_MS)]
  const { genesis, chain } = await redeemTicket({ privateKey, name, ticket, transports: ['noise'], at, signal })
  await stop()
  await forgetAll()
  await writePlace({ key, name, genesis, chain, bootstrap, checkpoint: checkpointOf(parsed) ?? null })
  await tickets.set('joined', { ticket })
  await tickets.delete('joining')
  await start()
}

async function leave(): Promise<void> {
  await stop()
  await Promise.all([forgetAll(), forgetRecords()])
  for (const directory of [fetched, outgoing]) for (const name of await directory.names()) await directory.remove(name)
  await start()
}

function running(): Member {
  if (member !== undefined) return member
  throw new CodedError(failure?.code ?? 'E_MEMBERSHIP_MISSING', failure?.message ?? 'this phone has not joined')
}

const calls: PhoneCalls = {
  join,
  leave,
  reconnect: async () => member?.reconnect(),
  list: async (directory) => member?.list(directory),
  fetch: async (file) => downloads.fetch(running().home, file, running().signal),
  thumbnail: (file) => thumbnailOf(file.entry.hash, () => calls.fetch(file)),
  stopFetching: async (hash) => downloads.stop(hash),
  keep: async (file) => downloads.keep(running().home, file, running().signal),
  release: (file) => downloads.release(file),
  async upload(files, directory) {
    for (const file of files) await uploads.add(file, directory).finally(() => member?.sending.wake())
  },
  uploadShared: (directory) => uploads.placeShared(directory).finally(() => member?.sending.wake()),
  async retry(id) {
    uploads.retry(id)
    member?.sending.wake()
  },
  push: async (request) =>
    callNode({ network: running().node.parts.network }, running().home.host, setUpMemberPush, request, {
      signal: AbortSignal.timeout(ASK_MS),
    }),
  async discard(ids) {
    for (const id of ids) await uploads.discard(id)
  },
}

async function answer({ id, name, details }: PhoneMessage & { type: 'ask' }): Promise<void> {
  const outcome = await (calls[name] as (...given: unknown[]) => Promise<unknown>)(...details).then(
    (value) => ({ value }),
    (error: unknown) => ({ error: told(error) }),
  )
  tell()
  say({ type: 'answer', id, ...outcome })
}

channel.addEventListener('message', ({ data }: MessageEvent<PhoneMessage>) => {
  if (data.type === 'ask') void answer(data)
})

const started: Promise<unknown> = start().catch((error: unknown) => (failure = told(error)))
void started.then(tell)
