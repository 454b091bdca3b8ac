import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { rm } from 'node:fs/promises'
import {
  chainCodec,
  meshIdOf,
  parseGenesis,
  type Certificate,
  type Genesis,
} from '../../../protocols/admission/index.ts'
import { parseCheckpoint, type Checkpoint } from '../../../consensus/light/text.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Paths } from '../../base/config/paths.ts'
import { readOptional, writeFileDurable } from '../../base/storage/files.ts'

/** A node refuses to start while these directories hold the stores of a mesh that it has left. */
const MESH_STORES = ['cell', 'mesh']
const TICKET_CHECKPOINT = 'checkpoint'
const SLEEPS = 'sleeps'

/** The files that make a node a member. */
export interface MembershipFiles {
  genesis: Genesis
  /** Empty for a founder. */
  chain: Certificate[]
}

/** @returns undefined when the node belongs to no mesh yet */
export async function readMembership(paths: Paths): Promise<MembershipFiles | undefined> {
  const genesis = await readOptional(paths.genesis)
  if (genesis === undefined) return undefined
  const certificate = await readOptional(paths.certificate)
  try {
    return {
      genesis: parseGenesis(JSON.parse(genesis.toString('utf8'))),
      chain: certificate === undefined ? [] : chainCodec.decode(certificate),
    }
  } catch (cause) {
    throw new CodedError('E_MEMBERSHIP_CORRUPT', `${paths.genesis} or ${paths.certificate} cannot be read`, {
      hint: 'restore both from a backup, or move them away and join again with the same key and ticket',
      cause,
    })
  }
}

/** @throws {CodedError} E_MEMBERSHIP_MISSING, E_MEMBERSHIP_CORRUPT */
export async function requireMembership(paths: Paths): Promise<MembershipFiles> {
  const files = await readMembership(paths)
  if (files !== undefined) return files
  throw new CodedError('E_MEMBERSHIP_MISSING', 'this node belongs to no mesh yet', {
    hint: `run ${kairos('init')} to create a mesh, or ${kairos('join TICKET')} to join one; a founder adopts its genesis with ${kairos('init --genesis FILE')}`,
  })
}

/**
 * Writes the certificate first, because the genesis marks the node as a member. The genesis of a previous mesh may be
 * the only copy, so it is kept as `genesis.old-…`, with the end of its mesh id.
 */
export async function writeMembership(paths: Paths, files: MembershipFiles): Promise<void> {
  const former = (await readMembership(paths))?.genesis
  if (former !== undefined && meshIdOf(former) !== meshIdOf(files.genesis)) {
    await writeFileDurable(`${paths.genesis}.old-${meshIdOf(former).slice(-8)}`, genesisText(former))
  }
  if (files.chain.length > 0) await writeFileDurable(paths.certificate, chainCodec.encode(files.chain))
  await writeFileDurable(paths.genesis, genesisText(files.genesis))
}

/** Keeps the `HEIGHT:CID` of the ticket with which the node joins, or forgets that of an earlier ticket. */
export async function writeTicketCheckpoint({ root }: Paths, checkpoint: string | undefined): Promise<void> {
  const file = join(root, TICKET_CHECKPOINT)
  await (checkpoint === undefined ? rm(file, { force: true }) : writeFileDurable(file, `${checkpoint}\n`))
}

/** @throws {CodedError} E_MEMBERSHIP_CORRUPT */
export async function readTicketCheckpoint({ root }: Paths): Promise<Checkpoint | undefined> {
  const file = join(root, TICKET_CHECKPOINT)
  const bytes = await readOptional(file)
  try {
    return bytes && parseCheckpoint(bytes.toString().trim())
  } catch (cause) {
    const hint = 'delete the file; the node then catches up through its cell or its inviter'
    throw new CodedError('E_MEMBERSHIP_CORRUPT', `${file} holds no checkpoint`, { hint, cause })
  }
}

/** A node remembers that it sleeps outside its cell's state, because a restored cell may have lost that. */
export async function writeSleeps({ root }: Pick<Paths, 'root'>, sleeps: boolean): Promise<void> {
  const file = join(root, SLEEPS)
  await (sleeps ? writeFileDurable(file, '') : rm(file, { force: true }))
}

export function readSleeps({ root }: Pick<Paths, 'root'>): boolean {
  return existsSync(join(root, SLEEPS))
}

/** @returns the directories in which the node keeps the state of another mesh than `meshId` */
export async function leftoverStores(paths: Paths, meshId: string): Promise<string[]> {
  const former = await readMembership(paths)
  if (former === undefined || meshIdOf(former.genesis) === meshId) return []
  return MESH_STORES.map((name) => join(paths.root, name)).filter((directory) => existsSync(directory))
}

/** Formats a genesis for people. Its id comes from its dag-cbor form, so the spacing does not matter. */
export function genesisText(genesis: Genesis): string {
  return `${JSON.stringify(genesis, null, 2)}\n`
}

/** Whether the genesis describes a mesh of one node. Others may have joined with tickets since. */
export function isMeshOfOne({ genesis, chain }: MembershipFiles): boolean {
  return chain.length === 0 && genesis.operators.length === 1 && genesis.operators[0]?.founders.length === 1
}
