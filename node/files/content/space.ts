import { resolve } from 'node:path'
import { suggest, configure } from '../../../protocols/shared/advice.ts'
import { measureDisk } from '../../base/system/disk-space.ts'
import { humanSize } from '../../base/cli/text.ts'
import type { Paths } from '../../base/config/paths.ts'
import { good, warning, type Finding } from '../../base/host/findings.ts'
import type { Parts } from '../../base/host/node-context.ts'
import { directorySize } from '../../base/storage/directory-size.ts'
import type { RepoStatDocument } from './schemas.ts'

/** An archive without a limit is worth a warning once it takes this share of the disk space that is still free. */
const ARCHIVE_WARNING = 0.5
const MEASURE_EVERY_MS = 1000

const chainDirectory = ({ data }: Paths): string => resolve(data, '../mesh')

type OtherStorage = NonNullable<RepoStatDocument['beside']>

/**
 * Returns a function that measures the stores that lie beside the block store and do not count towards its quota.
 * A measurement visits every file, so callers that poll share one for a second.
 */
export function besideQuota(paths: Paths, now: () => number = () => performance.now()): () => Promise<OtherStorage> {
  let last: { at: number; sizes: Promise<OtherStorage> } | undefined
  return () => {
    if (last === undefined || now() - last.at >= MEASURE_EVERY_MS) last = { at: now(), sizes: measureBeside(paths) }
    return last.sizes
  }
}

async function measureBeside(paths: Paths): Promise<OtherStorage> {
  const { data, memory } = paths
  const [chainBytes, cellBytes, journalBytes, databaseBytes] = await Promise.all([
    directorySize(chainDirectory(paths)),
    directorySize(resolve(data, '../cell')),
    directorySize(memory),
    directorySize(data),
  ])
  return { chainBytes, cellBytes, journalBytes, databaseBytes }
}

/** Warns of what the operator has told the node to keep for ever, while there is still time to act. */
export async function checkGrowth(parts: Pick<Parts, 'paths' | 'config' | 'content'>): Promise<Finding[]> {
  const { paths, config, content } = parts
  const keepsAll = config.node.role === 'witness' || config.mesh.keep_epochs === 0
  const epochs = config.node.role === 'full' && keepsAll ? (await content.repo.stat()).uses?.epochBytes : undefined
  const findings = [
    keepsAll &&
      (await archive(
        'epoch archive',
        chainDirectory(paths),
        'limit mesh.keep_epochs (mesh.witness_epochs on a witness)',
      )),
    await archive('journal size', paths.memory, 'limit journal.keep_s or journal.max_bytes'),
    epochs !== undefined && pinnedEpochs(epochs, config.content),
  ]
  return findings.filter((finding) => finding !== false)
}

async function archive(check: string, directory: string, limit: string): Promise<Finding> {
  const bytes = await directorySize(directory)
  const disk = await measureDisk(directory).catch(() => undefined)
  if (disk === undefined) return good(check, `takes ${humanSize(bytes)}`)
  const freeBytes = disk.free
  const message = `takes ${humanSize(bytes)}, and ${humanSize(freeBytes)} of the disk are free`
  if (bytes < ARCHIVE_WARNING * freeBytes) return good(check, message)
  return warning(check, `${message}; it keeps growing`, `Give the node a larger disk, or ${limit}.`)
}

function pinnedEpochs(bytes: number, { quota_bytes, epoch_share }: Parts['config']['content']): Finding {
  const message = `take ${humanSize(bytes)} of the quota of ${humanSize(quota_bytes)}`
  if (bytes <= epoch_share * quota_bytes) return good('pinned epochs', message)
  return warning(
    'pinned epochs',
    `${message}; with mesh.keep_epochs 0 they grow until the store is full`,
    suggest`Raise content.quota_bytes. Or let a witness keep the archive, and ${configure('mesh.keep_epochs', 'COUNT')}.`,
  )
}
