import { counted, printable, shellWord } from '../../base/cli/text.ts'
import type { Losses, ReplaceDocument, ReplacementRow } from './routes.ts'

const shortId = (id: string): string => id.slice(0, 12)

export function progressText({ name, successor, waiting }: ReplacementRow): string {
  return printable(`${name} is being replaced${successor === null ? '' : ` by ${successor.name}`}: ${waiting}`)
}

export function lossesText(name: string, { pinCount, pins, folders }: Losses): string {
  const lines = [
    `${name} does not answer. If it is replaced without running again, this is lost:`,
    ...pins.map((pin) => `  the pin ${pin.cid}${pin.name && ` (${pin.name})`}, which no running member has whole`),
    ...(pinCount > pins.length ? [`  ${counted(pinCount - pins.length, 'further pin')}`] : []),
    ...folders.map(
      (id) =>
        `  the folder ${shortId(id)}, which has no other owner; \`kairos folder recover\` needs its recovery key and a host`,
    ),
    '  the readings that it has not handed in, and the changes of folders that it has not sent',
    ...(pinCount === 0 ? ['Running members have all its pins.'] : []),
  ]
  return lines.map(printable).join('\n')
}

export function stepsText({ name, expires, unshared }: ReplaceDocument): string {
  const lines = [
    `ticket for the successor of ${name}, one use, until ${expires}`,
    `run \`kairos join TICKET\` and \`kairos run\` on the new machine; it takes over and then revokes ${name}`,
    ...unshared.map((id) => `an owner of the folder ${shortId(id)} must share it with the new node`),
  ]
  return lines.map(printable).join('\n')
}

export function cancelText({ name, successor }: Omit<ReplacementRow, 'waiting'>): string {
  if (successor === null) return printable(`${name} stays a member, and the ticket for its successor is void`)
  const removal = `\`kairos member rm ${shellWord(successor.name)}\` removes it`
  return printable(`${name} stays a member, and so does ${successor.name} with all that it has received; ${removal}`)
}
