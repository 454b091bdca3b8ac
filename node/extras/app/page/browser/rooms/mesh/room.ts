import { html, nothing, type TemplateResult } from 'lit'
import type { listAlerts } from '../../../../../ops/watch/routes.ts'
import type { listMembers } from '../../../../../../mesh/cell/routes.ts'
import type { showValidators } from '../../../../../../mesh/chain/routes.ts'
import { describeSource, formatSyncState, formatT } from '../../../../../../sensing/coherence/overview/words.ts'
import type { showCoherence } from '../../../../../../sensing/coherence/routes.ts'
import type { showPeerOverview } from '../../../../../../mesh/network/routes.ts'
import type { listPinStatuses } from '../../../../../../files/pins/routes.ts'
import type { PinStatus } from '../../../../../../files/pins/schemas.ts'
import type { showHealth, showStatus } from '../../../../../../ops/status/routes.ts'
import { get, type ApiError } from '../../api.ts'
import { present, showDialog } from '../../dialog.ts'
import { count, milliseconds } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { ended, isExcluded, missing, problemOfPart, Room, sentence, withCommands } from '../../room.ts'
import { figure, syncFigures } from '../../sync-figures.ts'
import { followSync, LANGUAGE, toneOf } from '../../sync.ts'
import '../../light/panel.ts'
import { voteLink } from './alerts.ts'
import './picture.ts'
import type NodeDialog from './node.ts'
import { firingOf, nodesOf, overviewOf, sizesOf, type OverviewData, type MeshNode, type Overview } from './overview.ts'
import { isNewcomer } from './steps.ts'
import type { VerifiedEpoch } from '../../verified.ts'
import { followKeepers } from './keepers.ts'
import { t } from '../../words.ts'

const PEERS = ['peer.connected', 'peer.disconnected', 'peer.revoked'] as const
const LACKING: PinStatus[] = ['pinning', 'pin_queued', 'pin_error', 'cluster_error', 'unexpectedly_unpinned']
const MAX_LACKING = 100
/** The page fetches at most this many peers, the most notable ones first. */
const MAX_PEERS = 400
/** The limit on rows in the table. Other nodes can be found by a search. */
const MAX_ROWS = 50

/** The overview: whether all is well, which nodes are present and in step, and whether all pins are held. */
export default class MeshRoom extends Room {
  readonly #status = new Live(this, (signal) => get<typeof showStatus>('/api/v1/status', {}, signal), {
    kept: 'status',
    on: [...PEERS, 'cell', 'pin', 'signal', 'epoch'],
    restMs: 1000,
  })
  readonly #coherence = new Live(this, (signal) => get<typeof showCoherence>('/api/v1/coherence', {}, signal), {
    kept: 'coherence',
    on: ['coherence'],
  })
  readonly #sync = followSync(this)
  readonly #peers = new Live(this, (signal) => peersMatching('', signal), {
    kept: 'peer overview',
    on: PEERS,
    restMs: 1000,
    everyMs: 10_000,
  })
  /** The node searches the peers if the page has only some of them. */
  readonly #found = new Live(
    this,
    async (signal) => (this.#search !== '' && this.#unlisted > 0 ? peersMatching(this.#search, signal) : undefined),
    { everyMs: 10_000 },
  )
  readonly #validators = new Live(this, (signal) => get<typeof showValidators>('/api/v1/validators', {}, signal), {
    kept: 'validators',
    on: ['motion', 'cell'],
    everyMs: 60_000,
  })
  readonly #keepers = followKeepers(this, () => this.#validators.value?.operators[1] !== undefined)
  readonly #lacking = new Live(
    this,
    (signal) => get<typeof listPinStatuses>('/api/v1/pins/statuses', { statuses: LACKING, limit: MAX_LACKING }, signal),
    { kept: 'lacking', on: [...PEERS, 'pin', 'cell'], restMs: 3000, isCostly: true, everyMs: 10_000 },
  )
  readonly #members = new Live(
    this,
    async (signal) => (await get<typeof listMembers>('/api/v1/members', {}, signal)).members,
    { kept: 'members', on: [...PEERS, 'cell', 'pin'], restMs: 2000 },
  )
  readonly #epoch = new Live<VerifiedEpoch>(this, async () => (await import('../../verified.ts')).verifyNewest(), {
    kept: 'verified',
    on: ['epoch'],
    restMs: 1000,
  })
  readonly #alerts = new Live(
    this,
    (signal) => get<typeof listAlerts>('/api/v1/alerts', {}, signal).then(withFolderNames),
    {
      on: ['alert', 'peer.revoked'],
      restMs: 2000,
      isCostly: true,
      everyMs: 15_000,
    },
  )
  readonly #health = new Live(
    this,
    (signal) => get<typeof showHealth>('/api/v1/health', {}, signal).then(withFolderNames),
    {
      on: [...PEERS, 'cell', 'pin', 'signal', 'alert'],
      restMs: 2000,
      isCostly: true,
      everyMs: 15_000,
    },
  )
  readonly #opening = new Action(this)
  /** The open dialog, which shows what this room knows. */
  #chosen: { peerId: string; dialog: NodeDialog } | undefined
  #search = ''

  get #unlisted(): number {
    return unlistedIn(this.#peers.value)
  }

  /** The question to all nodes stands at the bottom, so the first paint need not wait for its code. */
  override firstUpdated(): void {
    import('./ask.ts').catch(() => undefined)
  }

  override render(): TemplateResult {
    const status = this.#status.value
    if (status === undefined) return html`${missing(this.#status.error)}`
    const known: OverviewData = {
      status,
      coherence: this.#coherence.value,
      sync: this.#sync.value,
      peers: this.#peers.value?.peers,
      cells: this.#peers.value?.cells,
      isLarge: this.#peers.value?.isLarge,
      validators: this.#validators.value,
      lacking: this.#lacking.value?.statuses,
      isLackingCut: typeof this.#lacking.value?.next === 'string',
      alerts: this.#alerts.value?.alerts ?? [],
      health: this.#health.error === undefined ? this.#health.value : undefined,
      believed: this.#epoch.value?.since ?? null,
      recovery: this.#epoch.value?.recovery,
    }
    const nodes = nodesOf(known)
    const found = this.#found.value
    const listed = found === undefined ? nodes : nodesOf({ ...known, peers: found.peers })
    this.#tellDialog([...listed, ...nodes], known)
    const canInvite = this.canChange && status.allow === undefined
    return html`<alert-list .firing=${firingOf(known, nodes)} .canChange=${this.canChange}></alert-list>
      ${problemOfPart(this.#alerts.error)}
      <div class="glance">
        <section class="says">${words(overviewOf(known, nodes))}</section>
        ${this.#steps(known, nodes)}
        ${nodes.length === 1 && nodes[0]!.t === null ? nothing : html`<mesh-picture .nodes=${nodes} .sizes=${sizesOf(known)} .summaries=${known.coherence?.cells}></mesh-picture>`}
        <dl class="figures">
          ${known.sync && syncFigures(known.sync)} ${held(known, this.#lacking.error)} ${this.#keepers()}
          ${this.#newest(status.chain.height)}
        </dl>
      </div>
      <section>
        <header class="head">
          <h2>${t('Nodes')}</h2>
          ${canInvite ? this.#opening.button(t('Invite a machine'), () => showDialog(() => import('./invite.ts'))) : nothing}
        </header>
        ${known.sync && html`<p class="quiet">T_sync: ${describeSource(known.sync, LANGUAGE)}</p>`}
        ${problemOfPart(this.#sync.error)} ${this.#opening.result}
        ${this.#table(listed, unlistedIn(found ?? this.#peers.value))}
        <mesh-question></mesh-question>
      </section>
      <light-panel .canChange=${canInvite}></light-panel>`
  }

  #tellDialog(nodes: readonly MeshNode[], { status, lacking }: OverviewData): void {
    if (this.#chosen === undefined) return
    const { peerId, dialog } = this.#chosen
    const node = nodes.find((one) => one.peerId === peerId)
    dialog.facts = {
      node,
      member: this.#members.value?.find((one) => one.peerId === peerId),
      isOwn: this.canChange && status.role === 'full' && node?.cell === status.cell,
      isCopying: lacking?.length !== 0,
      hasHeir: this.#members.value?.some((one) => one.peerId !== peerId && !one.draining) ?? true,
    }
  }

  #steps({ status, peers }: OverviewData, nodes: readonly MeshNode[]): TemplateResult | typeof nothing {
    if (!this.canChange || peers === undefined || !isNewcomer(status, nodes.length)) return nothing
    return html`<first-steps
      .canInvite=${status.allow === undefined}
      .nodes=${nodes.length}
      .hasRhythm=${(status.global?.weightReporting ?? 0) > 0}
    ></first-steps>`
  }

  #newest(height: number): TemplateResult {
    const { value, error } = this.#epoch
    if (height === 0) return figure(t('Newest epoch'), t('None yet'), t('No epoch is final yet.'))
    if (value === undefined || error !== undefined) {
      const why = error === undefined ? t('Being checked here') : t('Not verified here: {0}', error.message)
      return figure(t('Newest epoch'), count(height), why)
    }
    const signed = t('Signed by {0} % of the voting power', Math.round(value.signed * 100))
    return figure(
      t('Newest epoch'),
      count(value.height),
      html`<span class="good">${t('Verified here')}</span>. ${signed}`,
    )
  }

  #table(nodes: readonly MeshNode[], unlisted: number): TemplateResult {
    const found = nodes.filter(({ name, cell }) => `${name} ${cell}`.toLowerCase().includes(this.#search))
    const shown = found.slice(0, MAX_ROWS)
    return html`${nodes.length > MAX_ROWS || this.#search !== '' ? this.#searching() : nothing}
      ${
        found.length > shown.length
          ? html`<p class="quiet">${t('Showing {0} of {1}.', count(shown.length), count(found.length + unlisted))}</p>`
          : nothing
      }
      <div class="scrolls" tabindex="0">
        <table class="nodes">
          <thead>
            <tr>
              <th>${t('Node')}</th>
              <th class="wide">${t('Operator')}</th>
              <th>${t('Role')}</th>
              <th class="number">T_sync</th>
              <th>${t('State')}</th>
              <th class="number wide">${t('Round trip')}</th>
              <th class="wide">${t('Version')}</th>
            </tr>
          </thead>
          <tbody>
            ${shown.map(
              (node) =>
                html`<tr class=${node.isConnected ? '' : 'away'}>
                  <th scope="row"><button class="link" @click=${() => this.#choose(node)}>${node.name}</button></th>
                  <td class="wide">${node.cell}</td>
                  <td>${node.role}</td>
                  <td class="number">${formatT(node.sync?.tSync, LANGUAGE)}</td>
                  <td>${stateOf(node, this.#peers.value?.isLarge)}</td>
                  <td class="number wide">${node.roundTripMs === null ? '' : milliseconds(node.roundTripMs)}</td>
                  <td class="wide">${node.version}</td>
                </tr>`,
            )}
          </tbody>
        </table>
      </div>`
  }

  #searching(): TemplateResult {
    const search = (event: InputEvent) => {
      this.#search = (event.target as HTMLInputElement).value.trim().toLowerCase()
      this.#found.change()
    }
    return html`<input
      type="search"
      class="search"
      aria-label=${t('Search nodes')}
      placeholder=${t('Node or operator')}
      @input=${search}
    />`
  }

  #choose({ peerId, name }: MeshNode): void {
    void this.#opening.run(async () => {
      const dialog = Object.assign(new (await import('./node.ts')).default(), { name })
      this.#chosen = { peerId, dialog }
      this.requestUpdate()
      await this.updateComplete
      await present(dialog, () => (this.#chosen = undefined))
    })
  }
}

/** The first paint need not wait for this code. */
async function withFolderNames<T>(answer: T): Promise<T> {
  return /folder \w{12}\b/.test(JSON.stringify(answer))
    ? (await import('./folder-names.ts')).nameFolders(answer)
    : answer
}

function peersMatching(search: string, signal: AbortSignal) {
  return get<typeof showPeerOverview>('/api/v1/peers/overview', { limit: MAX_PEERS, ...(search && { search }) }, signal)
}

function unlistedIn(overview: { peers: readonly unknown[]; total: number } | undefined): number {
  return overview === undefined ? 0 : overview.total - overview.peers.length
}

function words({ title, tone, notes }: Overview): TemplateResult {
  return html`<h1 class=${tone}>${title}</h1>
    <ul>
      ${notes.map(({ tone, text, isVote }) => html`<li class=${tone}>${isVote ? html`${ended(text)} ${voteLink()}` : withCommands(sentence(text))}</li>`)}
    </ul>`
}

function held(
  { status: { pins, cell }, lacking = [], isLackingCut }: OverviewData,
  error: ApiError | undefined,
): TemplateResult | typeof nothing {
  if (pins?.pinned === 0 && isExcluded(error)) return nothing
  if (pins === null) return figure(t('Pins'), t('None'), t('A node with this role stores no pins'))
  if (pins.agreed === null) return figure(t('Pins'), count(pins.pinned), t('Held on this node'))
  if (pins.agreed === 0) return figure(t('Pins held'), t('None yet'), t('Nothing is pinned in the cell {0}', cell))
  if (error !== undefined)
    return figure(t('Pins agreed'), count(pins.agreed), t('Their status is unknown: {0}', error.message))
  const held = `${isLackingCut ? '≤ ' : ''}${count(pins.agreed - lacking.length)}`
  return figure(
    t('Pins held'),
    t('{0} of {1}', held, count(pins.agreed)),
    t('These have all the copies that the cell {0} agreed on', cell),
  )
}

function connectionOf({ isConnected, isSelf }: MeshNode): string {
  return isSelf ? t('this node') : isConnected ? t('connected') : t('not connected')
}

/** A node without a T_sync shows only whether it is connected. So does an absent one, whose last report is still fresh. */
function stateOf(node: MeshNode, isLarge = false): TemplateResult | string {
  const { sync } = node
  const isAbsent = !node.isConnected && !isLarge && node.role !== 'light'
  if (sync === undefined || sync.state === 'none' || isAbsent) return connectionOf(node)
  return html`<span class=${toneOf(sync)}>${formatSyncState(sync, LANGUAGE)}</span>`
}

customElements.define('mesh-room', MeshRoom)
