import type { Tree } from '../../../consensus/cell-state/index.ts'
import type { HostedCopy } from '../pins/index.ts'
import { copies, type Report } from './commands.ts'

export interface CopyRow extends Report {
  subject: string
  host: string
}

export const isFolder = (subject: string): boolean => subject.startsWith('folder:')

/** Lists the copies that this cell wants at its hosts, of one subject or of all. */
export function* wantedCopies(tree: Tree, subject?: string): Generator<CopyRow> {
  for (const [key, { isWanted, report }] of copies.entries(tree, undefined, subject && `${subject}/`)) {
    const [subject, host] = key.split('/') as [string, string]
    if (isWanted) yield { subject, host, ...report }
  }
}

export function copiesOf(tree: Tree, subject: string): HostedCopy[] {
  return wantedCopies(tree, subject).map(copyDocument).toArray()
}

export function copyDocument({ host, state, message, since, provenAt, fault }: Omit<CopyRow, 'subject'>): HostedCopy {
  return {
    host,
    state,
    message,
    since: isoOf(since),
    proven: provenAt === null ? null : isoOf(provenAt),
    fault: fault && { at: isoOf(fault.at), message: fault.message },
  }
}

export const isoOf = (timeMs: number): string => new Date(timeMs).toISOString()
