import { existsSync } from 'node:fs'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { awaitStop } from '../../base/cli/await-stop.ts'
import { createClient } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { loadConfig } from '../../base/config/node-config.ts'
import { applyConfiguredPaths, resolvePaths, type Paths } from '../../base/config/paths.ts'
import { loadSurvey } from '../../base/host/drives.ts'
import { StartFailure } from '../../base/host/lifecycle.ts'
import { checkFiles } from '../../base/storage/check-files.ts'
import { lockHolder } from '../../base/storage/lock.ts'
import { findStoreFaults } from '../../base/storage/own-stores.ts'
import { openSurvived, readSuperseded, withStoppedCell } from '../../mesh/cell/index.ts'
import { requireMembership } from '../../mesh/membership/index.ts'
import { stopNode } from '../admin/index.ts'
import { placesOf } from '../backup/index.ts'
import type { Start, Started } from '../../base/cli/program.ts'
import { loadRescue } from '../../base/host/rescue.ts'
import { lookFromBackup } from './backup-facts.ts'
import { isKnownFault } from './diagnose.ts'
import type { Facts, Fault, StoppedFacts } from './plan.ts'
import { showFacts } from './routes.ts'
import { storedCell } from './stored-cell.ts'

const MAX_RESTARTS = 2

/** The node that the command is about. A stopped node is started for as long as the command needs it to ask its cell. */
export class LocalNode {
  readonly #io: Io
  readonly #start: Start
  readonly #lookFromBackup: ReturnType<typeof lookFromBackup> | undefined
  #own: Started | undefined
  #restarts = 0
  /** Whether the node is off when the command ends. */
  isLeftStopped = false

  constructor(io: Io, start: Start, backup?: string) {
    this.#io = io
    this.#start = start
    this.#lookFromBackup = backup === undefined ? undefined : lookFromBackup(io, backup)
  }

  async facts(): Promise<Facts> {
    try {
      await this.run()
      return await createClient(this.#io).ask(showFacts)
    } catch (error) {
      // A node stops by itself when it learns of a later generation, and its next start gives the reason.
      if (/^E_(NODE_UNREACHABLE|NODE_NOT_RUNNING|STOPPING)$/.test(codeOf(error)) && (await this.#hasEnded()))
        return this.facts()
      if (!(error instanceof CodedError)) throw error
      if (error.details?.kind === 'missing-store')
        return { fault: faultOf(error), cell: null, missing: error.details.values!, copies: await findCopies(this.#io) }
      const damaged = await damagedDatabase(this.#io, error)
      if (damaged !== undefined) return { fault: faultOf(error), cell: null, damaged }
      if (!isKnownFault(error.code)) throw error
      return this.#stoppedFacts(error)
    }
  }

  /** @throws why the node does not start */
  async run(): Promise<void> {
    const { flags, env } = this.#io
    const paths = resolvePaths({ path: flags.path, env })
    if (flags.api !== undefined || (await lockHolder(paths.lock)) !== undefined) return
    this.isLeftStopped = true
    // A start would make a key and a database in an empty directory.
    if (!existsSync(paths.key)) await requireMembership(paths)
    this.#own = await this.#start()
    this.#own.stopped.catch(() => undefined)
  }

  /** Stops the node, whoever has started it. */
  async stop(): Promise<void> {
    const { flags, env } = this.#io
    await this.release()
    this.isLeftStopped = true
    if ((await lockHolder(resolvePaths({ path: flags.path, env }).lock)) === undefined) return
    const client = createClient(this.#io)
    await client.ask(stopNode)
    await awaitStop(this.#io, client)
  }

  /** Stops the node if this command has started it. */
  async release(): Promise<void> {
    await this.#own?.stop()
    this.#own = undefined
  }

  async #hasEnded(): Promise<boolean> {
    if (this.#io.flags.api !== undefined || this.#restarts++ >= MAX_RESTARTS) return false
    await this.release()
    await awaitStop(this.#io, createClient(this.#io))
    return true
  }

  async #stoppedFacts(error: CodedError): Promise<StoppedFacts> {
    const fault = faultOf(error)
    if (fault.code === 'E_MEMBERSHIP_MISSING') return { fault, cell: null, ...(await this.#lookFromBackup?.()) }
    if (!/^E_(CELL|STATE)_/.test(fault.code)) return { fault, cell: null }
    return withStoppedCell(this.#io, async (stopped) => {
      const damage = await laterDamage(await pathsOf(this.#io))
      if (damage !== undefined) return damage
      const supersededBy = (await readSuperseded(stopped.directory))?.source
      // The damage may hide the state.
      const survived = await openSurvived(stopped).catch(() => undefined)
      try {
        return {
          fault,
          supersededBy,
          cell: survived ? storedCell(await loadRescue(), survived.state.tree, stopped, () => false) : null,
        }
      } catch {
        return { fault, supersededBy, cell: null }
      } finally {
        await survived?.close()
      }
    })
  }
}

export async function pathsOf({ flags, env }: Io): Promise<Paths> {
  const paths = resolvePaths({ path: flags.path, env })
  return applyConfiguredPaths(paths, (await loadConfig({ path: paths.config, env })).config)
}

async function findCopies({ flags, env }: Io): Promise<string[]> {
  const faults = findStoreFaults(await loadSurvey(resolvePaths({ path: flags.path, env }), env))
  return faults.filter(({ state }) => state === 'outdated').map(({ name }) => name)
}

/** Several databases report their damage with one code. */
async function damagedDatabase(io: Io, { code, details }: CodedError): Promise<StoppedFacts['damaged']> {
  if (code === 'E_JOURNAL_DAMAGED') return 'journal'
  if (details?.kind !== 'damaged-database') return undefined
  const { data, memory } = await pathsOf(io)
  if (details.subject === data) return 'db'
  return details.subject === memory ? 'journal' : undefined
}

function faultOf(error: CodedError): Fault {
  const { code, hint, actions } = error
  const message = messageOf(error instanceof StartFailure ? error.cause : error)
  return { code, message, ...(hint !== undefined && { hint }), ...(actions && { actions }) }
}

/** A start that fails at the cell does not reach these stores, but the node needs them to ask the cell. */
async function laterDamage(paths: Paths): Promise<StoppedFacts | undefined> {
  for (const damaged of ['chain', 'wal', 'journal'] as const) {
    const directory = placesOf(paths)[damaged]
    try {
      if (existsSync(directory)) await checkFiles(directory, { isReadOnly: true })
    } catch (error) {
      if (codeOf(error) !== 'E_STORAGE_CORRUPT') throw error
      return { fault: { code: codeOf(error), message: messageOf(error) }, cell: null, damaged }
    }
  }
  return undefined
}
