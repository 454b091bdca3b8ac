/** Counts and lists the copies of a pin, in this cell and at other owners. */
import { html, nothing, type TemplateResult } from 'lit'
import { totalOf } from '../../../../../../files/pins/copies/total-text.ts'
import type { CopyTotal, HostedCopy } from '../../../../../../files/pins/hosted-copies.ts'
import type { PinCopy, PinStatusDocument } from '../../../../../../files/pins/schemas.ts'
import { bytes, date } from '../../format.ts'
import { keep, recall } from '../../kept.ts'
import { sentence, withCommands } from '../../room.ts'
import { t } from '../../words.ts'

export interface Count extends CopyTotal {
  hasFailed?: boolean
  /** The owner of a data set that this cell keeps, if it does not tell its count now. */
  silent?: string
  /** When that owner told this count. Without this, only the copies of this cell are counted. */
  toldAt?: number
}

/** Only the owner of a data set knows all its copies, so the browser of a keeper remembers the last count. */
export function countOf(status: PinStatusDocument): Count {
  const { cid, name, total, uncounted, copies, hosts = [] } = status
  const hasFailed =
    copies.some((copy) => copy.status.endsWith('_error')) || hosts.some(({ state }) => HOSTED[state][0] === 'bad')
  if (name.startsWith('@') && total !== undefined) keep(`copies of ${name}`, { cid, total })
  if (uncounted === undefined) return { ...totalOf(status), hasFailed }
  const last = recall<{ cid: string; total: CopyTotal }>(`copies of ${name}`)
  const known = last?.value.cid === cid ? { ...last.value.total, toldAt: last.at } : totalOf(status)
  return { ...known, hasFailed, silent: uncounted }
}

export function countText({ held, planned, silent, toldAt }: Count): string {
  if (silent === undefined) return t('{0} of {1}', held, planned)
  return toldAt === undefined ? t('{0} here', held) : t('{0} of {1}, last known', held, planned)
}

const WORDS: Partial<Record<PinCopy['status'], string>> = {
  pinned: t('has it'),
  pinning: t('is fetching it'),
  pin_queued: t('will fetch it'),
  pin_error: t('could not fetch it'),
  cluster_error: t('does not answer'),
}

const HOSTED: Record<HostedCopy['state'], [tone: string, text: string]> = {
  held: ['good', t('has it')],
  fetching: ['watch', t('has not confirmed its copy yet')],
  unreachable: ['watch', t('does not answer')],
  full: ['bad', t('has no room for it')],
  refused: ['bad', t('has refused it')],
  failed: ['bad', t('could not fetch it')],
}

/** The items of a list, with one for each node and each keeper. */
export function copiesOf(status: PinStatusDocument): TemplateResult[] {
  const { copies, hosts = [] } = status
  // Reasons contain peer ids, which are replaced with names.
  const named = (text: string) => copies.reduce((told, { peerId, name }) => told.replaceAll(peerId, name), text)
  return [...copies.map((copy) => copyOf(copy, named)), ...hosts.map(hostedOf), ...toldOf(status)]
}

function copyOf({ name, status, reason, progress, proven }: PinCopy, named: (text: string) => string): TemplateResult {
  const part = progress?.totalBytes ? t(' ({0} of {1})', bytes(progress.bytes), bytes(progress.totalBytes)) : ''
  const isBad = status.endsWith('_error')
  return html`<li>
    <span class=${status === 'pinned' ? 'good' : isBad ? 'bad' : ''}
      >${name} ${WORDS[status] ?? status.replaceAll('_', ' ')}</span
    >${part} ${reason === null ? nothing : html`<span class="quiet">${sentence(named(reason.message))}</span>`}
    ${provedAt(proven)}
  </li>`
}

function hostedOf({ host, state, message, since, proven }: HostedCopy): TemplateResult {
  const [tone, text] = HOSTED[state]
  // The reason why a keeper cannot be reached is a network error, which tells an owner nothing more.
  const more = state === 'unreachable' ? t('since {0}', date(since)) : message && `(${message})`
  return html`<li>
    <span class=${tone}>${host} ${text}</span> <span class="quiet">${withCommands(more)}</span> ${provedAt(proven)}
  </li>`
}

const provedAt = (when: string | null) =>
  when === null ? nothing : html`<span class="quiet">${t('Proved {0}.', date(when))}</span>`

/** The copies of which a keeper knows only by the owner's count. */
function toldOf(status: PinStatusDocument): TemplateResult[] {
  if (!status.name.startsWith('@')) return []
  const { at, held, planned, silent, toldAt } = countOf(status)
  const line = (tone: string, text: string) => html`<li class=${tone}>${text}</li>`
  if (silent !== undefined && toldAt === undefined)
    return [line('watch', t('{0} does not tell its count, so copies in other cells are not known.', silent))]
  if (silent !== undefined)
    return [
      line('watch', t('{0} does not tell its count. On {1}, these had it: {2}.', silent, date(toldAt!), at.join(', '))),
    ]
  const others = at.filter((holder) => !status.copies.some(({ name }) => name === holder))
  const lacking = held < planned ? [line('watch', t('Copies that the owner still waits for: {0}', planned - held))] : []
  return [...others.map((holder) => line('good', `${holder} ${t('has it')}`)), ...lacking]
}
