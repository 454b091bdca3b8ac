import { createReadStream, existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { dirname, extname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { writeNew } from '../../../base/cli/output.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import { syncDirectory } from '../../../base/storage/files.ts'
import { rename } from '../../../base/system/files.ts'
import { identifyGeneration, listYielded, openSurvived, originOf, unmarkYielded } from '../../../mesh/cell/index.ts'
import { placesOf } from '../../backup/index.ts'
import { refusal } from '../plan.ts'
import type { ExportFacts, RunningFacts } from '../routes.ts'
import { loadRescue } from '../../../base/host/rescue.ts'
import { exportRow, isDamage, listDifferences, type ExportRow } from './differences.ts'
import { listExportFiles } from './files.ts'
import { importRows, labelRow } from './import.ts'

const ENTRIES_PER_TURN = 512
const MAX_NAMED = 16

/** What this node had, and the history that it has joined lacks. It stays until a person imports or discards it. */
export class Exports {
  readonly #node: NodeContext
  readonly #turn = new Semaphore(1)

  constructor(node: NodeContext) {
    this.#node = node
  }

  /** Yields the roots whose blocks gc must spare. @throws {CodedError} E_NO_QUORUM while they are not known */
  async *listRoots(): AsyncGenerator<string> {
    if (!(await this.settle()))
      throw new CodedError('E_NO_QUORUM', 'garbage collection is paused until this node has joined its cell again')
    for (const file of await listExportFiles(this.#node.paths))
      for await (const row of readRows(file)) {
        if (row.type === 'gap')
          throw refusal(`garbage collection is paused, because ${file} is incomplete`, `run ${kairos('recover')}`)
        if (row.type === 'pin' || 'cid' in row) yield row.type === 'pin' ? row.pin.cid : row.cid
      }
  }

  async describe(): Promise<Pick<RunningFacts, 'exports' | 'isExportDue'>> {
    const isExportDue = !(await this.settle())
    const describe = (file: string) => describeFile(file, this.#readOpenRows(file))
    const all = await this.#turn.run(async () => Promise.all((await listExportFiles(this.#node.paths)).map(describe)))
    return { isExportDue, exports: all.filter((one) => one.isDamaged || Object.values(one.counts).some(Boolean)) }
  }

  /** An import can be repeated. What it cannot bring over stays, and a second file keeps the values that it replaced. */
  import(asker: Asker): Promise<string[]> {
    return this.#turn.run(async () => {
      const notes: string[] = []
      for (const file of await listExportFiles(this.#node.paths)) {
        notes.push(...(await importRows(this.#node, () => this.#readOpenRows(file), asker)))
        if (!existsSync(`${file}.imported`)) await writeRows(`${file}.imported`, readRows(file))
        const { counts } = await describeFile(file, readRows(file))
        if (counts.manual > 0)
          notes.push(
            `Repeat the removals and settings that you still want. They have the type "manual" in ${file}.imported.`,
          )
        await writeRows(file, this.#readOpenRows(file, ['pin', 'name', 'key', 'token', 'manual']))
      }
      return notes
    })
  }

  discard(): Promise<void> {
    const { paths } = this.#node
    return this.#turn.run(async () => {
      for (const file of await listExportFiles(paths)) await rm(file)
      for (const one of await listYielded(placesOf(paths).cell)) if (!one.isOnTrial) await unmarkYielded(one.directory)
    })
  }

  async *#readOpenRows(file: string, done: ExportRow['type'][] = []): AsyncGenerator<ExportRow> {
    const { roster } = this.#node.membership.verifier
    for await (const row of readRows(file))
      if (row.type === 'revocation' ? !roster?.isRevoked(row.peerId) : !done.includes(row.type)) yield row
  }

  /** Writes the exports that are due. @returns false if one has to wait for the cell */
  settle(signal?: AbortSignal): Promise<boolean> {
    const { paths, cell, cellState } = this.#node
    return this.#turn.run(async () => {
      for (const { directory, generation, isOnTrial } of cell ? await listYielded(placesOf(paths).cell) : []) {
        if (isOnTrial || cellState!.applied === 0) return false
        if (generation !== identifyGeneration(cellState!.tree)) {
          if (!cell!.status.hasQuorum || (await cellState!.read().catch(() => false)) === false) return false
          const name = `yielded-${extname(directory).slice('.old-'.length).padStart(3, '0')}-${generation.slice(0, 8)}.jsonl`
          await writeRows(join(dirname(directory), name), this.#compare(directory, signal))
        }
        await unmarkYielded(directory)
      }
      return true
    })
  }

  async *#compare(directory: string, signal?: AbortSignal): AsyncGenerator<ExportRow> {
    const { membership, cellState } = this.#node
    const { peerId, cell } = membership.self
    let seen = 0
    let canRevoke = true
    const rescue = await loadRescue()
    let survived: Awaited<ReturnType<typeof openSurvived>>
    try {
      survived = await openSurvived({ directory, owner: { meshId: membership.meshId, peerId, cell } })
      for (const row of survived
        ? listDifferences(survived.state.tree, cellState!.tree, originOf(membership), rescue)
        : []) {
        signal?.throwIfAborted()
        if (++seen % ENTRIES_PER_TURN === 0) await nextTurn()
        // A revoked token must not wait for the import, which gets only those that the cell could not revoke now.
        if (row?.type === 'token' && canRevoke)
          await rescue.revokeToken?.(this.#node, row.revoked).catch(() => (canRevoke = false))
        if (row !== undefined && !(row.type === 'token' && canRevoke)) yield row
      }
    } catch (error) {
      if (!isDamage(error)) throw error
      yield { type: 'gap', part: 'state' }
    } finally {
      await survived?.close()
    }
  }
}

/** Replaces the file at once, or removes it if there are no rows. */
async function writeRows(file: string, rows: AsyncIterable<ExportRow>): Promise<void> {
  const draft = `${file}.new`
  let written = 0
  async function* encode(): AsyncGenerator<Uint8Array> {
    for await (const row of rows) {
      written++
      yield Buffer.from(`${JSON.stringify(row)}\n`)
    }
  }
  await rm(draft, { force: true })
  await writeNew(draft, encode(), 0o600, true)
  await rename(draft, file)
  if (written === 0) await rm(file)
  await syncDirectory(dirname(file))
}

/** A person may delete the lines that are not wanted, with any editor. @throws {CodedError} E_INVALID_INPUT */
async function* readRows(file: string): AsyncGenerator<ExportRow> {
  const input = createReadStream(file)
  let number = 0
  const parse = (line: string): ExportRow => {
    try {
      return exportRow.parse(JSON.parse(line))
    } catch (cause) {
      const hint = `mend or delete that line, and save the file as UTF-8; ${kairos('recover --discard')} gives the export up`
      throw new CodedError('E_INVALID_INPUT', `line ${number} of ${file} cannot be read`, { hint, cause })
    }
  }
  try {
    for await (const line of createInterface({ input, crlfDelay: Infinity })) {
      number++
      if (line.trim() !== '') yield parse(line.trim())
    }
  } finally {
    input.destroy()
  }
}

async function describeFile(file: string, rows: AsyncIterable<ExportRow>): Promise<ExportFacts> {
  const counts = { pin: 0, blocks: 0, name: 0, key: 0, revocation: 0, token: 0, manual: 0, gap: 0 }
  const found: ExportFacts = { file, counts, conflicts: [], removed: [], revoked: [], manual: [], isDamaged: false }
  try {
    for await (const row of rows) {
      counts[row.type]++
      if (row.type === 'revocation' && found.revoked.length < MAX_NAMED) found.revoked.push(row.name)
      if (row.type === 'manual' && found.manual.length < MAX_NAMED) found.manual.push(row.what)
      if ('isRemoved' in row && found.removed!.length < MAX_NAMED) found.removed!.push(labelRow(row))
      if ('was' in row && row.isConflict && found.conflicts.length < MAX_NAMED) found.conflicts.push(labelRow(row))
    }
  } catch (error) {
    if (codeOf(error) !== 'E_INVALID_INPUT') throw error
    found.isDamaged = true
  }
  return found
}
