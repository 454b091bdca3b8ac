import { kairos } from '../../../protocols/shared/advice.ts'
import { EXIT } from '../../base/host/error-kinds.ts'
import type { Io } from '../../base/cli/io.ts'
import { humanSize, list, printable } from '../../base/cli/text.ts'
import { isSealed } from '../../base/storage/key-file.ts'
import { hasStores, type Contents } from './archive.ts'

export function backupDocument({ header, summary, files, digest }: Contents) {
  return { ...header, secrets: files.key !== undefined, ...summary, digest }
}

export function backupText({ header, summary, files }: Contents): string {
  const { pins, keys = 0, index, stale } = header
  const held = `${pins} ${pins === 1 ? 'pin' : 'pins'}${keys === 0 ? '' : `, ${keys} ${keys === 1 ? 'key' : 'keys'}`}`
  const blocks = `${summary.blocks} ${summary.blocks === 1 ? 'block' : 'blocks'}`
  return list([
    ['made', header.created],
    ['node', printable(`${header.name} of cell ${header.cell}, ${header.peerId}`)],
    ['mesh', printable(header.meshId)],
    ['state', `log entry ${index}, ${held}${stale ? ', read without a quorum' : ''}`],
    ['chain', `epoch ${header.height}`],
    ['key', keyText(files.key?.toString())],
    ['local data', hasStores({ header, files }) ? 'included' : 'not included'],
    ['content', header.content ? `${blocks}, ${humanSize(summary.blockBytes)}` : 'not included'],
  ])
}

export function keyText(key: string | undefined): string {
  if (key === undefined) return `not included, so a restore needs it from ${kairos('key export')}`
  return isSealed(key)
    ? 'included, sealed with its passphrase'
    : 'included: anyone who reads the file can act as this node'
}

/** A backup that lacks content which was asked for is still useful, but it is not a success. */
export function reportIncomplete(io: Io, { summary: { incompletePins, incomplete } }: Contents): void {
  if (incompletePins === 0) return
  const more = incompletePins > incomplete.length ? ` and ${incompletePins - incomplete.length} more` : ''
  const pins = printable(incomplete.join(', '))
  io.stderr.write(`warning: the backup lacks content of these pins, because no holder had all of it: ${pins}${more}\n`)
  io.stderr.write(
    `  ${kairos('pin status CID')} says what is missing; if it is gone for good, run ${kairos('pin rm CID --all-claims')}\n`,
  )
  io.exitCode = EXIT.unhealthy
}
