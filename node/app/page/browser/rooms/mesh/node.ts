import { html, nothing, type TemplateResult } from 'lit'
import type { drainMember, labelMember, removePeer } from '../../../../../mesh/cell/routes.ts'
import type { CellMemberRow } from '../../../../../mesh/cell/schemas.ts'
import { describeRow, formatT } from '../../../../../sensing/coherence/overview/words.ts'
import { post } from '../../api.ts'
import { Dialog } from '../../dialog.ts'
import { count, milliseconds } from '../../format.ts'
import { Action } from '../../action.ts'
import { problem } from '../../room.ts'
import { LANGUAGE } from '../../sync.ts'
import type { MeshNode } from './overview.ts'
import { t } from '../../words.ts'

/** One node: what is known of it, and what its own operator may do with it. */
class NodeDialog extends Dialog {
  static override properties = {
    node: { attribute: false },
    member: { attribute: false },
    canChange: { attribute: false },
  }
  declare node: MeshNode | undefined
  /** The node's entry in the cell; undefined if it belongs to another cell. */
  declare member: CellMemberRow | undefined
  declare canChange: boolean
  readonly #doing = new Action(this)
  #isRemoving = false

  heading = (): string => this.node?.name ?? ''

  override async open(): Promise<void> {
    this.#isRemoving = false
    this.#doing.error = undefined
    await super.open()
  }

  content(): TemplateResult {
    const { node, member } = this
    if (node === undefined) return html``
    const rows: [string, unknown][] = [
      [t('Role'), node.role],
      [t('Operator'), node.cell],
      [t('Version'), node.version ?? t('not known')],
      [t('Connection'), connectionOf(node)],
      [t('Reachability'), reachabilityOf(node)],
      ['T_sync', node.sync ? `${formatT(node.sync.tSync, LANGUAGE)}, ${describeRow(node.sync, LANGUAGE)}` : '-'],
      [t('Peer id'), html`<code>${node.peerId}</code>`],
    ]
    if (node.allow !== undefined)
      rows.splice(1, 0, [t('Limited to'), node.allow.map((right) => html`<code>${right}</code> `)])
    if (member !== undefined)
      rows.push([t('Copies of pins'), `${count(member.copies)}${member.draining ? t(', draining') : ''}`])
    if (member?.sleeps) rows.push([t('May sleep'), t('Nothing waits for it, and it has no vote.')])
    if (member?.quarantinedUntil !== undefined)
      rows.push([t('In quarantine'), t('It keeps losing contact, so it gets no new copies and does not lead.')])
    return html`<dl class="facts">
        ${rows.map(
          ([name, value]) =>
            html`<dt>${name}</dt>
              <dd>${value}</dd>`,
        )}
      </dl>
      ${member === undefined || !this.canChange ? nothing : this.#changes(node, member)} ${problem(this.#doing.error)}`
  }

  #changes({ peerId, name, isSelf }: MeshNode, { labels, draining }: CellMemberRow): TemplateResult {
    const path = draining ? '/api/v1/members/undrain' : '/api/v1/members/drain'
    return html`<h3>${t('Labels')}</h3>
      <ul class="labels">
        ${Object.entries(labels).map(
          ([key, value]) =>
            html`<li>
              ${key}: ${value}
              <button class="link" aria-label=${t('Remove the label {0}', key)} @click=${() => this.#label(key, null)}>
                ${t('Remove')}
              </button>
            </li>`,
        )}
      </ul>
      <form class="line" @submit=${this.#addLabel}>
        <input
          name="key"
          aria-label=${t('Name of the label')}
          placeholder="rack"
          required
          pattern="[a-z0-9][a-z0-9._\\-]*"
        />
        <input name="value" aria-label=${t('Its value')} placeholder="3" required maxlength="1024" />
        <button ?disabled=${this.#doing.isBusy}>${t('Add')}</button>
      </form>
      <h3>${t('Copies')}</h3>
      <p class="quiet">
        ${draining ? t('Its copies are moving to other members, and it gets no new ones.') : t('Draining moves its copies to other members before you remove it.')}
      </p>
      <button
        ?disabled=${this.#doing.isBusy}
        @click=${() => this.#do(() => post<typeof drainMember>(path, { peer: peerId }))}
      >
        ${draining ? t('Stop draining') : t('Drain')}
      </button>
      ${isSelf ? nothing : this.#removal(peerId, name)}`
  }

  #removal(peer: string, name: string): TemplateResult {
    if (!this.#isRemoving) {
      const ask = () => {
        this.#isRemoving = true
        this.requestUpdate()
      }
      return html`<button class="danger" @click=${ask}>${t('Remove…')}</button>`
    }
    const remove = () =>
      this.#do(async () => {
        await post<typeof removePeer>('/api/v1/peers/rm', { peer })
        this.close()
      })
    return html`<div class="problem">
      <p>
        ${t('{0} permanently loses its vote and its membership. To rejoin, it needs a new key and a ticket.', name)}
      </p>
      <button class="danger" ?disabled=${this.#doing.isBusy} @click=${remove}>
        ${t('Remove {0} permanently', name)}
      </button>
    </div>`
  }

  #addLabel(event: SubmitEvent): void {
    event.preventDefault()
    const form = event.target as HTMLFormElement
    const given = new FormData(form)
    this.#label(String(given.get('key')), String(given.get('value')))
    form.reset()
  }

  #label(key: string, value: string | null): void {
    const peer = this.node!.peerId
    this.#do(() => post<typeof labelMember>('/api/v1/members/label', { peer, key, value }))
  }

  #do(work: () => Promise<unknown>): void {
    void this.#doing.run(work).then(() => this.dispatchEvent(new Event('changed')))
  }
}

function connectionOf({ isSelf, isConnected, link, roundTripMs }: MeshNode): string {
  if (isSelf) return t('this node')
  if (!isConnected) return t('not connected')
  const kinds = { direct: t('direct'), punched: t('direct, by hole punching'), relayed: t('through a relay') }
  return `${kinds[link ?? 'direct']}${roundTripMs === null ? '' : `, ${milliseconds(roundTripMs)}`}`
}

function reachabilityOf({ reachability }: MeshNode): string {
  return { public: t('public'), hidden: t('hidden'), local: t('local only'), unknown: t('not known') }[reachability]
}

customElements.define('node-dialog', NodeDialog)
export type { NodeDialog }
