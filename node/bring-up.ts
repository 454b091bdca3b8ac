// What `kairos up` does, for a node that runs in the caller's process.
import { Readable, Writable } from 'node:stream'
import { meshIdOf, parseTicket, routesOf } from '../protocols/admission/index.ts'
import { elsewhere, suggest } from '../protocols/shared/advice.ts'
import { CodedError } from '../protocols/shared/errors.ts'
// oxlint-disable-next-line import/no-unassigned-import -- it registers the features
import './features.ts'
import { KairosNode } from './app/library/node/kairos-node.ts'
import { requireKnownOptions } from './app/library/node/option-names.ts'
import type { FoundOptions, InvitedOptions, OpenOptions } from './app/library/node/options.ts'
import { startQuietly } from './app/start/start-quietly.ts'
import { createIo, type Io } from './base/cli/io.ts'
import { atWorkplace } from './base/cli/workplace.ts'
import { loadConfig, writeConfig } from './base/config/node-config.ts'
import { applyConfiguredPaths, resolvePaths } from './base/config/paths.ts'
import { requireOwner } from './base/system/owner.ts'
import { createLog, type NodeLog } from './base/telemetry/log.ts'
import { setUp, type SetUpFlags } from './mesh/membership/cli/set-up.ts'
import { readMembership } from './mesh/membership/files.ts'
import { ticketIn } from './mesh/membership/invitation.ts'
import { areProfiles, PROFILE_NAMES } from './mesh/membership/profiles.ts'
import { awaitReady } from './ops/admin/bring-up.ts'

const JOINING = ['path', 'config', 'log', 'passphrase', 'name', 'profile', 'listen']

export async function foundMesh(options: FoundOptions): Promise<KairosNode> {
  requireKnownOptions(options, ...JOINING, 'cell')
  return bringUp(options, (io) => setUp(io, undefined, flagsOf(options), []))
}

export async function joinMesh(ticket: string | KairosNode, options: InvitedOptions): Promise<KairosNode> {
  requireKnownOptions(options, ...JOINING, ...(ticket instanceof KairosNode ? ['invite'] : []))
  if (ticket instanceof KairosNode) return bringUp(options, (io) => setUpThrough(io, ticket, options), ticket.addresses)
  if (typeof ticket !== 'string')
    throw new CodedError('E_USAGE', 'joinMesh needs a ticket as its first argument', {
      hint: suggest`give the text from \`await node.invite()\` or from ${elsewhere('invite', ['-q'])}`,
    })
  // A text that is no ticket must leave no directory behind.
  const addresses = routesOf(parseTicket(ticketIn(ticket)))
  return bringUp(options, (io) => setUp(io, ticket, flagsOf(options), []), addresses)
}

async function setUpThrough(io: Io, inviter: KairosNode, options: InvitedOptions): ReturnType<typeof setUp> {
  const files = await readMembership(resolvePaths({ path: options.path }))
  const isMember = files !== undefined && meshIdOf(files.genesis) === inviter.meshId
  return setUp(io, isMember ? undefined : await inviter.invite(options.invite), flagsOf(options), [])
}

export async function openNode(options: OpenOptions): Promise<KairosNode> {
  // A program may open its node with the options with which it has made it.
  requireKnownOptions(options, ...JOINING, 'cell', 'invite')
  return bringUp(options, async () => undefined)
}

/** A new node chooses free ports, so the node before it must be listening on its own by then. */
let lastStart: Promise<unknown> = Promise.resolve()

async function bringUp(
  options: OpenOptions,
  prepare: (io: Io) => ReturnType<typeof setUp>,
  addresses: string[] = [],
): Promise<KairosNode> {
  if (typeof options?.path !== 'string' || options.path === '')
    throw new CodedError('E_USAGE', 'a node needs a directory', { hint: "give one, as in { path: './node' }" })
  const { log = createLog({ level: 'error', format: 'terminal' }), passphrase } = options
  const io = createQuietIo(options, log)
  const starting = lastStart.then(async () => {
    io.signal.throwIfAborted()
    await configure(io, options)
    return { made: await prepare(io), running: await startQuietly(io, { log, ...(passphrase && { passphrase }) }) }
  })
  lastStart = starting.catch(() => undefined)
  const { made, running } = await starting
  try {
    // An existing node may need a voter that the program starts only after it.
    if (made !== undefined && made.outcome !== 'existing') await awaitReady(io, () => running.operations.status())
    // Its peers may listen on other ports than at its last run. An address that has no answer is no reason to fail.
    else
      for (const address of addresses)
        running.operations.connect(address, running.local.api.stopping).catch(() => undefined)
    return new KairosNode(running, log.forComponent('kairos:node'))
  } catch (error) {
    await running.stop()
    throw error
  }
}

async function configure(io: Io, { path, config = {} }: OpenOptions): Promise<void> {
  const paths = resolvePaths({ path })
  // A verb of root would become the owner of the directory, but a program must keep its user.
  requireOwner(paths)
  const changes = Object.fromEntries(Object.entries(config).map(([key, value]) => [key, value?.toString()]))
  const loaded = await loadConfig({ path: paths.config, env: io.env, flags: changes })
  requireOwner(applyConfiguredPaths(paths, loaded.config))
  if (Object.keys(changes).length > 0) await atWorkplace(io, (place) => writeConfig(place, changes))
}

function flagsOf({ name, cell, profile, listen }: FoundOptions): SetUpFlags {
  const profiles = [profile ?? []].flat()
  if (!areProfiles(profiles))
    throw new CodedError('E_USAGE', `there is no profile ${profile}`, { hint: `choose from ${PROFILE_NAMES}` })
  return {
    ...(name !== undefined && { name }),
    ...(cell !== undefined && { cell }),
    ...(profile !== undefined && { profile: profiles }),
    ...(listen !== undefined && { listen: [listen].flat() }),
  }
}

/** The notes of the verbs go to the log, and the program keeps its terminal. */
function createQuietIo({ path, signal = new AbortController().signal }: OpenOptions, log: NodeLog): Io {
  const notes = new Writable({
    write(text: Buffer, _encoding, done) {
      log.forComponent('kairos:node').info(text.toString().trim())
      done()
    },
  })
  const streams = { stdin: Readable.from([]), stdout: notes, stderr: notes, env: process.env }
  return createIo(streams, () => ({ path, progress: false }), signal)
}
