import { printable, table } from '../../../base/cli/text.ts'
import type { StableDocument } from './routes.ts'
import type { StopVerdict } from './types.ts'
import type { VerifiedProof } from './verify.ts'

export function reasonsOf(document: StableDocument | StopVerdict): string[] {
  const reasons =
    'without' in document
      ? document.missing.map(({ message }) => message)
      : document.cells.flatMap(({ cell, missing }) => missing.map(({ message }) => `cell ${cell}: ${message}`))
  return reasons.map(printable)
}

export function answerText(document: StableDocument | StopVerdict): string {
  const reasons = reasonsOf(document).map((reason) => `  - ${reason}\n`)
  if ('without' in document) {
    const { isStable, without, notes, leaseUntil } = document
    const lease = leaseUntil === null ? '' : ` It has the lease until it is back, or until ${leaseUntil}.`
    const head = `${printable(without.name)} ${isStable ? `can be stopped.${lease}` : 'must not be stopped now:'}\n`
    return [head, ...reasons, ...notes.map((note) => `note: ${printable(note)}\n`)].join('')
  }
  const rows = document.cells.map(({ cell, epoch, versions, missing, signer }) =>
    [cell, missing.length === 0 ? 'yes' : 'no', String(epoch), versions.join(', '), signer === null ? 'no' : 'yes'].map(
      printable,
    ),
  )
  const head = document.isStable ? 'The mesh is stable.\n' : 'The mesh is not stable:\n'
  return [head, ...reasons, table(['CELL', 'STABLE', 'EPOCH', 'VERSIONS', 'SIGNED'], rows)].join('')
}

export function verifiedText({ mesh, checkpoint, cells }: VerifiedProof): string {
  const rows = cells.map(({ cell, time, epoch, versions, signer }) =>
    [cell, time, String(epoch), versions.join(', '), signer].map(printable),
  )
  const head = `Every cell of “${printable(mesh.name)}” said that it was stable (checkpoint ${checkpoint}).\n`
  return head + table(['CELL', 'TIME', 'EPOCH', 'VERSIONS', 'SIGNED BY'], rows)
}
