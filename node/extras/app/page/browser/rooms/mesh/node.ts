import { html, nothing, type TemplateResult } from 'lit'
import type { drainMember, labelMember, removePeer } from '../../../../../../mesh/cell/routes.ts'
import type { CellMemberRow } from '../../../../../../mesh/cell/schemas.ts'
import { describeRow, formatT } from '../../../../../../sensing/coherence/overview/words.ts'
import { post } from '../../api.ts'
import { confirmed } from '../../confirm.ts'
import { Dialog } from '../../dialog.ts'
import { count, milliseconds } from '../../format.ts'
import { Action } from '../../action.ts'
import { ended, problem } from '../../room.ts'
import { LANGUAGE } from '../../sync.ts'
import type { MeshNode } from './overview.ts'
import { t } from '../../words.ts'

/** What the room knows of a node now. */
export interface NodeFacts {
  /** Undefined once the node has left the mesh. */
  node: MeshNode | undefined
  /** The node's entry in the cell; undefined unless it is a full node of this cell. */
  member: CellMemberRow | undefined
  /** Whether the person may change the node. */
  isOwn: boolean
  /** Whether some pin still waits for a copy. */
  isCopying: boolean
  /** Whether another member takes copies. */
  hasHeir: boolean
}

/** One node: what is known of it, and what its own operator may do with it. */
export default class NodeDialog extends Dialog {
  static override properties = { facts: { attribute: false } }
  declare facts: NodeFacts
  declare name: string
  readonly #doing = new Action(this)

  heading = (): string => this.name

  content(): TemplateResult {
    const { node, member, isOwn } = this.facts
    if (node === undefined)
      return html`<p>${t('{0} is no longer in the mesh.', this.name)}</p>
        ${problem(this.#doing.error)}`
    // The last report of a member that has stopped is still fresh for a while.
    const sync = member === undefined || node.isConnected ? node.sync : undefined
    const rows: [string, unknown][] = [
      [t('Role'), node.role],
      [t('Operator'), node.cell],
      [t('Version'), node.version ?? t('not known')],
      [t('Connection'), connectionOf(node)],
      [t('Reachability'), reachabilityOf(node)],
      ['T_sync', sync ? `${formatT(sync.tSync, LANGUAGE)}, ${describeRow(sync, LANGUAGE)}` : '-'],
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
      ${isOwn && member ? html`${this.#labels(member)} ${this.#draining(member)}` : nothing}
      ${isOwn && !node.isSelf ? this.#removal(node) : nothing} ${this.#doing.result}`
  }

  #labels({ peerId: peer, labels }: CellMemberRow): TemplateResult {
    const label = (key: string, value: string | null) =>
      this.#doing.run(() => post<typeof labelMember>('/api/v1/members/label', { peer, key, value }), {
        name: t('The label {0} of {1}', key, this.name),
        done: () => t('Saved.'),
      })
    const add = async (event: SubmitEvent) => {
      event.preventDefault()
      const form = event.target as HTMLFormElement
      const given = new FormData(form)
      if (await label(String(given.get('key')), String(given.get('value')))) form.reset()
    }
    return html`<h3>${t('Labels')}</h3>
      <ul class="labels">
        ${Object.entries(labels).map(
          ([key, value]) =>
            html`<li>
              ${key}: ${value}
              <button class="link" aria-label=${t('Remove the label {0}', key)} @click=${() => label(key, null)}>
                ${t('Remove')}
              </button>
            </li>`,
        )}
      </ul>
      <form class="line" @submit=${add}>
        <input
          name="key"
          aria-label=${t('Name of the label')}
          placeholder="rack"
          required
          pattern="[a-z0-9][a-z0-9._\\-]*"
        />
        <input name="value" aria-label=${t('Its value')} placeholder="3" required maxlength="1024" />
        <button>${t('Add')}</button>
      </form>`
  }

  #draining({ peerId: peer, draining, copies }: CellMemberRow): TemplateResult {
    const path = (draining ? '/api/v1/members/undrain' : '/api/v1/members/drain') as (typeof drainMember)['path']
    const { hasHeir } = this.facts
    const stuck = t(
      'No other member takes copies. While {0} is drained, its copies stay, and nothing can be added.',
      this.name,
    )
    const ask = draining || hasHeir ? undefined : { loss: stuck, verb: t('Drain') }
    const state = !draining
      ? t('Draining moves its copies to other members before you remove it.')
      : !hasHeir
        ? stuck
        : copies > 0 || this.facts.isCopying
          ? t('Its copies are moving to other members, and it gets no new ones.')
          : t('Draining has ended. The other members hold its copies.')
    return html`<h3>${t('Copies')}</h3>
      <p class="quiet" role="status">${state}</p>
      ${this.#doing.button(draining ? t('Stop draining') : t('Drain'), () => post<typeof drainMember>(path, { peer }), { ask })}`
  }

  /** The node refuses a removal that may lose data, and names it. Only then may the person give that data up. */
  #removal({ peerId: peer, name, isConnected }: MeshNode): TemplateResult {
    const { error } = this.#doing
    const refused = error?.code === 'E_MEMBER_ONLY_COPY' ? error.message : undefined
    const verb = t('Remove {0} permanently', name)
    const button = (label: string, lost: boolean) => {
      const send = (dryRun: boolean) => post<typeof removePeer>('/api/v1/peers/rm', { peer, lost, dryRun })
      const remove = async () => {
        const { hasVote, atRisk } = (await send(true)).foreseen!
        const data = lost
          ? [ended(refused!), t('That data will be lost.')]
          : atRisk.length === 0
            ? []
            : [...atRisk.map(ended), t('It is removed only if that data can be saved first.')]
        if (!(await confirmed({ loss: [...data, lossOf(name, hasVote)].join(' '), verb }))) return undefined
        await send(false)
        this.close()
        return t('{0} is no longer in the mesh.', name)
      }
      return this.#doing.button(label, remove, { name: verb, class: 'danger', done: (told) => told })
    }
    const anyway = isConnected ? t('Remove it anyway…') : t('It is lost for good…')
    return html`${button(t('Remove…'), false)} ${refused === undefined ? nothing : button(anyway, true)}`
  }
}

function lossOf(name: string, hasVote: boolean): string {
  return hasVote
    ? t('{0} permanently loses its vote and its membership. To rejoin, it needs a new key and a ticket.', name)
    : t('{0} permanently loses its membership. To rejoin, it needs a new key and a ticket.', name)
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
