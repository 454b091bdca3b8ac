import { elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { counted, printable, shellWord, someOf } from '../../../base/cli/text.ts'
import { listUnknown } from '../../../mesh/departures/index.ts'
import type { CancelDocument, Losses, ReplaceDocument, ReplacementRow } from './routes.ts'

const shortId = (id: string): string => id.slice(0, 12)

export function progressText({ name, successor, waiting }: ReplacementRow): string {
  return printable(`${name} is being replaced${successor === null ? '' : ` by ${successor.name}`}: ${waiting}`)
}

export function agreementAdvice(name: string): string {
  return suggest`to let the successor have its folders, signals and rights, run ${elsewhere('member replace', [name, '--agree'])} on ${name}`
    .text
}

function leftoverAdvice(name: string): string {
  return `save no more files in the folders of ${name}, because later changes stay on its disk`
}

export function lossesText(name: string, { pinCount, pins, folders }: Losses, rights: readonly string[]): string {
  const lines = [
    `${name} does not answer. If it is replaced without running again, this is lost:`,
    ...pins.map((pin) => `  the pin ${pin.cid}${pin.name && ` (${pin.name})`}, which no running member has whole`),
    ...(pinCount > pins.length ? [`  ${counted(pinCount - pins.length, 'further pin')}`] : []),
    ...folders.map(
      (id) =>
        `  the folder ${shortId(id)}, which has no other owner; ${kairos('folder recover')} gets its files only with its recovery key`,
    ),
    '  any folder of another cell that has no other owner, which this node cannot list',
    '  its signals with their secrets, which you must add again',
    ...listUnknown('full').map((what) => `  any ${what}`),
    ...(pinCount === 0 ? ['Running members have all its pins.'] : []),
    ...rights.map((right) => `With the revocation, the successor gets the right ${right}, which this node lacks.`),
  ]
  return lines.map(printable).join('\n')
}

export function describeSignals({ name, signals, losses, isAgreed }: ReplaceDocument): string[] {
  if (losses !== null || signals?.length === 0) return []
  if (signals === null) return [`${name} has not listed its signals; they move only if it agrees and answers later`]
  if (!isAgreed)
    return [
      suggest`these signals are lost unless you run ${elsewhere('member replace', [name, '--agree'])} on ${name} before you start the new node: ${someOf(signals)}`
        .text,
    ]
  return [
    `these signals move with their secrets: ${someOf(signals)}; connect sensors that push or have a cable to the new machine`,
  ]
}

export function stepsText(document: ReplaceDocument): string {
  const { name, expires, losses, unshared, needsConsent } = document
  const lines = [
    `ticket for the successor of ${name}, one use, until ${expires}`,
    suggest`run ${elsewhere('join', ['TICKET'])} and ${elsewhere('run')} on the new machine; it takes over and then revokes ${name}`
      .text,
    `to keep the name, join with \`--name ${shellWord(name)}\``,
    ...describeSignals(document),
    ...(losses === null ? [leftoverAdvice(name)] : []),
    ...(needsConsent ? [agreementAdvice(name)] : []),
    ...unshared.map(
      (id) => `an owner of the folder ${shortId(id)} must share it with the new node, and unshare ${name}`,
    ),
    suggest`when it has taken over, ${elsewhere('doctor')} there prints the command that places each folder`.text,
    suggest`finally, make a new backup there with ${elsewhere('backup', ['-o', 'FILE'])}, because those of ${name} will hold a revoked key`
      .text,
  ]
  return lines.map(printable).join('\n')
}

export function consentText({ name, successor }: Omit<ReplacementRow, 'waiting'>): string {
  return printable(
    `${successor?.name ?? 'the node that joins with the ticket'} gets the folders, signals and rights of ${name}`,
  )
}

export function cancelText({ name, successor, successorVotes }: CancelDocument): string {
  if (successor === null) return printable(`${name} stays a member, and the ticket for its successor is void`)
  const removal = `${kairos(`member rm ${shellWord(successor.name)}`)} removes it`
  const vote =
    successorVotes === false
      ? `, but without a vote; ${kairos(`member always-on ${shellWord(successor.name)}`)} gives it one, and`
      : ';'
  return printable(
    `${name} stays a member, and so does ${successor.name} with its copies and folders${vote} ${removal}`,
  )
}
