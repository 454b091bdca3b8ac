import { EXIT } from '../../base/host/error-kinds.ts'
import type { Io } from '../../base/cli/io.ts'
import { humanSize, list, printable } from '../../base/cli/text.ts'
import type { Contents } from './archive.ts'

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
    ['secrets', files.key === undefined ? 'not included' : 'included: anyone who reads the file can act as this node'],
    ['content', header.content ? `${blocks}, ${humanSize(summary.blockBytes)}` : 'not included'],
  ])
}

/** A backup that lacks content which was asked for is still useful, but it is not a success. */
export function reportIncomplete(io: Io, { summary: { incompletePins, incomplete } }: Contents): void {
  if (incompletePins === 0) return
  const more = incompletePins > incomplete.length ? ` and ${incompletePins - incomplete.length} more` : ''
  const pins = printable(incomplete.join(', '))
  io.stderr.write(`warning: the backup lacks content of these pins, because no holder had all of it: ${pins}${more}\n`)
  io.stderr.write(
    '  `kairos pin status CID` says what is missing; if it is gone for good, run `kairos pin rm CID --all-claims`\n',
  )
  io.exitCode = EXIT.unhealthy
}
