import { constants, existsSync } from 'node:fs'
import { access, mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { readConfigFile } from '../../node/app/start/configuration.ts'
import { resolvePaths } from '../../node/base/config/paths.ts'
import { lockHolder } from '../../node/base/storage/lock.ts'
import { storageError } from '../../node/base/storage/storage-error.ts'
import { CodedError, messageOf } from '../../protocols/shared/errors.ts'
import { sleep } from '../../protocols/shared/pause.ts'
import { DAYS_PER_SECOND, NODES, OPERATOR_WEIGHT, PLANNED_CONFIG, type PlannedNode } from './plan.ts'
import { kairos } from './cli.ts'

export interface PlacedNode extends PlannedNode {
  /** The node's own directory: key, configuration, store. */
  path: string
  listen: string
  /**
   * The addresses of the nodes before it. Two nodes that dial each other at once make two connections, which is slow.
   */
  bootstrap: string[]
  apiPort: number
  /** Only the first node has a gateway. */
  gatewayPort?: number | undefined
}

export interface PrepareOptions {
  /** For the genesis and the founders' entries. */
  root: string
  signal: AbortSignal
}

/** A quiet chain would show a visitor no new epoch for five minutes. */
const WEATHER_GENESIS = ['--omega', String(2 * Math.PI * DAYS_PER_SECOND), '--idle-epoch', '5s']
const JOIN_ATTEMPTS = 6
const JOIN_PAUSE_MS = 1_000

export const genesisFile = (root: string): string => join(root, 'genesis.json')
const entryFile = (root: string, node: PlannedNode): string => join(root, `${node.name}.founder.json`)

/** Whether a node belongs to a mesh already. */
export function isMember(node: PlacedNode): boolean {
  return existsSync(resolvePaths({ path: node.path }).genesis)
}

/** Whether it has ever run. */
function hasData(node: PlacedNode): boolean {
  return existsSync(resolvePaths({ path: node.path }).data)
}

/** @throws {CodedError} E_STORAGE_UNWRITABLE, E_DISK_FULL; E_LOCKED while another launcher's nodes run there */
export async function makeRoot(root: string, nodes: PlacedNode[]): Promise<void> {
  try {
    await mkdir(root, { recursive: true, mode: 0o700 })
    await access(root, constants.R_OK | constants.W_OK | constants.X_OK)
  } catch (error) {
    throw storageError(error, root)
  }
  for (const node of nodes) {
    const pid = await lockHolder(resolvePaths({ path: node.path }).lock)
    if (pid === undefined) continue
    throw new CodedError('E_LOCKED', `a local mesh is running in ${root} (${node.name} has pid ${pid})`, {
      hint: 'stop it with Ctrl-C, or choose another directory with --path',
    })
  }
}

/** Removes what an earlier mesh left, and nothing else that may lie in the same directory. */
export async function removeOld(root: string, nodes: PlacedNode[]): Promise<void> {
  const left = nodes.flatMap((node) => [node.path, entryFile(root, node)])
  await Promise.all([...left, genesisFile(root)].map((path) => rm(path, { recursive: true, force: true })))
}

/**
 * Makes nodes and genesis as four operators would that own them all from the first day. Nodes that belong to a mesh
 * already are left as they are.
 *
 * @throws {CodedError} E_LOCAL_MESH when one of them is gone and others hold data, which must not go with it
 */
export async function prepare(nodes: PlacedNode[], options: PrepareOptions): Promise<void> {
  const missing = nodes.find((node) => !isMember(node))
  if (missing !== undefined) {
    if (nodes.some(hasData))
      throw new CodedError(
        'E_LOCAL_MESH',
        `${missing.name} is not a member of the local mesh, whose other nodes hold data`,
        {
          hint: `restore ${missing.path}, or delete everything and start over: npm start -- --fresh`,
        },
      )
    await removeOld(options.root, nodes)
    await foundMesh(nodes, options)
  }
  await all(nodes.map(configure))
}

/**
 * Each founder writes its own entry, all entries make one genesis, and each founder adopts it.
 *
 * @throws {CodedError} E_LOCAL_MESH when one of them belongs to a mesh already
 */
export async function foundMesh(
  founders: PlacedNode[],
  options: PrepareOptions,
  flags = WEATHER_GENESIS,
): Promise<void> {
  const entries = await all(founders.map((node) => writeEntry(node, options)))
  const genesis = genesisFile(options.root)
  const shape = ['--name', 'local', '--weight', String(OPERATOR_WEIGHT), ...flags]
  const create = ['genesis', 'create', '--reference', 'mesh', ...shape, ...entries]
  await writeFile(genesis, await kairos(founders[0]!.path, create, options.signal))
  await all(founders.map((node) => kairos(node.path, ['init', '--genesis', genesis], options.signal)))
}

/** The running first founder invites each other node that is in no mesh yet, and that node joins. */
export async function prepareGuests(nodes: PlacedNode[], options: PrepareOptions): Promise<void> {
  const issuer = nodes[0]!
  const guests = nodes.filter((node) => !node.founder)
  await all(
    guests.map(async (node) => {
      if (!isMember(node)) {
        // A visitor tries every feature on the light node, so it gets more than the default rights.
        const invite = ['invite', '--role', node.role, '--allow', 'all', '-q']
        const ticket = await kairos(issuer.path, invite, options.signal)
        await joinMesh(node, ticket.trim(), options.signal)
      }
      await configure(node)
    }),
  )
}

/** An election or a busy machine can delay an admission past its time limit. The ticket stays valid for the same key. */
async function joinMesh(node: PlacedNode, ticket: string, signal: AbortSignal): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return void (await kairos(node.path, ['join', ticket, '--name', node.name], signal))
    } catch (error) {
      if (attempt === JOIN_ATTEMPTS || !/E_ADMISSION_(UNAVAILABLE|TIMEOUT)/.test(messageOf(error))) throw error
      await sleep(JOIN_PAUSE_MS, signal)
    }
  }
}

/** As `Promise.all`, but when one fails the others are waited for: none runs on after the launcher has ended. */
async function all<T>(work: Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(work)
  return Promise.all(work)
}

async function writeEntry(node: PlacedNode, options: PrepareOptions): Promise<string> {
  const entry = entryFile(options.root, node)
  const args = ['init', '--founder', '--name', node.name, '--role', node.role, '--cell', node.cell]
  await writeFile(entry, await kairos(node.path, args, options.signal))
  return entry
}

/** Sets the keys that the plan decides, and leaves the rest of the configuration as the user set it. */
export async function configure(node: PlacedNode): Promise<void> {
  await writeConfig(node, PLANNED_CONFIG)
}

export async function writeConfig(node: PlacedNode, planned: object): Promise<void> {
  const values = {
    name: node.name,
    'node.role': node.role,
    'node.cell': node.cell,
    'network.listen': node.listen,
    'network.bootstrap': node.bootstrap.join(','),
    'api.port': node.apiPort,
    ...(node.gatewayPort !== undefined && { 'gateway.port': node.gatewayPort }),
    ...planned,
  }
  const document = await readConfigFile(resolvePaths({ path: node.path }).config)
  for (const [key, value] of Object.entries(values)) document.set(key, String(value))
  await document.write()
}

export function place(root: string, ports: number[]): PlacedNode[] {
  const addresses = NODES.map((_, i) => `/ip4/127.0.0.1/tcp/${ports[i]!}`)
  return NODES.map((node, i) => ({
    ...node,
    path: join(root, node.name),
    // The second one is for a browser that joins.
    listen: `${addresses[i]!},/ip4/127.0.0.1/tcp/0/ws`,
    bootstrap: addresses.filter((_, at) => at < i && NODES[at]!.role !== 'light'),
    apiPort: ports[i + NODES.length]!,
    gatewayPort: i === 0 ? ports[2 * NODES.length] : undefined,
  }))
}
