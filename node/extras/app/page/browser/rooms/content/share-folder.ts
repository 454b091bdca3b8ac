import { html, nothing, type TemplateResult } from 'lit'
import { repeat } from 'lit/directives/repeat.js'
import type {
  FolderStatus,
  shareFolder,
  showFolder,
  unshareFolder,
} from '../../../../../files/folders/device/routes.ts'
import type { showPeerOverview } from '../../../../../../mesh/network/routes.ts'
import { Action } from '../../action.ts'
import { ApiError, get, post } from '../../api.ts'
import { Dialog, present } from '../../dialog.ts'
import { shortCid } from '../../format.ts'
import { Live } from '../../live.ts'
import { missing, problem, withCommands } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'
import InviteDialog, { folderRoleField } from '../mesh/invite.ts'
import { folderPath } from './listing.ts'
import { readSelf } from '../../rights.ts'

type Member = FolderStatus['members'][number]

const ROLES: Record<Member['role'], string> = {
  owner: t('reads, changes and shares'),
  writer: t('reads and changes'),
  reader: t('only reads'),
}

const nameOf = ({ name, peerId }: Member): string => name ?? shortCid(peerId)

/** @returns undefined if the new role takes nothing away */
function lossOf(member: Member, role: Member['role']): string | undefined {
  if (role === 'reader' && member.role !== 'reader')
    return t(
      'This takes away writing: {0} can then only read the folder, and its changes are no longer synced.',
      nameOf(member),
    )
  if (role === 'writer' && member.role === 'owner')
    return t('This takes away sharing: {0} can then no longer decide who has the folder.', nameOf(member))
  return undefined
}

/** Lists who has a folder. An owner can share it with a node, invite a machine that is no node yet, or end a share. */
export class ShareFolderDialog extends Dialog {
  readonly #folder: string
  readonly #canShare: boolean
  readonly #sharing = new Action(this)
  readonly #self = readSelf(this)
  readonly #members = new Live(
    this,
    async (signal) => (await get<typeof showFolder>(folderPath(this.#folder), {} as never, signal)).members,
    { on: [] },
  )
  readonly #nodes = new Live(
    this,
    async (signal) => {
      if (!this.#canShare) return []
      const { peers } = await get<typeof showPeerOverview>('/api/v1/peers/overview', { limit: 1000 }, signal)
      return peers.filter(({ role }) => role === 'full' || role === 'light')
    },
    { on: ['peer.connected'] },
  )
  #peerId = ''

  constructor(folder: string, canShare: boolean) {
    super()
    this.#folder = folder
    this.#canShare = canShare
  }

  heading = (): string => (this.#canShare ? t('Share {0}', this.#folder) : t('Members of {0}', this.#folder))

  content(): TemplateResult {
    const { value: members, error } = this.#members
    if (members === undefined) return html`${missing(error)}`
    const titles = [t('Device'), t('Role'), ...(this.#canShare ? [t('Access')] : [])]
    const rows = members.map((one) => [nameOf(one), ROLES[one.role], ...(this.#canShare ? [this.#unshare(one)] : [])])
    const nodes = this.#nodes.value
    return html`${problem(error)} ${tableOf(titles, rows)} ${this.#sharing.result}
    ${nodes === undefined ? missing(this.#nodes.error) : nodes.length === 0 ? nothing : this.#form(nodes, members)}
    ${this.#canShare && this.#self.value?.role === 'full' ? this.#invitation() : nothing}`
  }

  #invitation(): TemplateResult {
    const invite = () => {
      this.close()
      return present(new InviteDialog(this.#folder))
    }
    return html`<p>${t('A machine that is not in the mesh yet gets the folder with its invitation.')}</p>
      <p><button @click=${invite}>${t('Invite a machine')}</button></p>`
  }

  #unshare(member: Member): TemplateResult | typeof nothing {
    const self = this.#self.value
    if (self === undefined) return nothing
    if (member.peerId === self.peerId) return html`<span class="quiet">${t('this device')}</span>`
    const name = nameOf(member)
    const work = () => post<typeof unshareFolder>(this.#pathOf(member.peerId), {} as never, 'DELETE')
    const loss = t(
      '{0} gets no later changes of {1}, and can make none. It keeps the files that it has.',
      name,
      this.#folder,
    )
    const done = ({ warnings = [] }: Awaited<ReturnType<typeof work>>) =>
      [t('The folder is no longer shared with {0}.', name), ...warnings].join(' ')
    const click = () => this.#sharing.run(work, { ask: { loss, verb: t('Unshare') }, done })
    return html`<button class="link" aria-label=${t('Unshare with {0}', name)} @click=${click}>
      ${t('Unshare…')}
    </button>`
  }

  #form(nodes: readonly { peerId: string; name: string; cell: string | null }[], members: Member[]): TemplateResult {
    const choose = ({ target }: Event) => {
      this.#peerId = (target as HTMLSelectElement).value
      this.requestUpdate()
    }
    const member = members.find(({ peerId }) => peerId === this.#peerId)
    const compare = t('Check that `kairos id` on that machine prints `{0}`.', this.#peerId)
    return html`<form @submit=${(event: SubmitEvent) => this.#share(event, member)}>
      <div class="line">
        <label class="field">
          ${t('A node of the mesh')}
          <select name="node" required @change=${choose}>
            <option value="">${t('Choose…')}</option>
            ${repeat(
              nodes,
              ({ peerId }) => peerId,
              ({ peerId, name, cell }) => html`<option value=${peerId}>${name} (${cell})</option>`,
            )}
          </select>
        </label>
        ${folderRoleField()}
      </div>
      ${this.#peerId === '' || member !== undefined ? nothing : html`<p class="quiet">${withCommands(compare)}</p>`}
      <button class="main">${member === undefined ? t('Share the folder') : t('Change the role')}</button>
    </form>`
  }

  #share(event: SubmitEvent, seen: Member | undefined): void {
    event.preventDefault()
    const as = new FormData(event.target as HTMLFormElement).get('as') as Member['role']
    const peerId = this.#peerId
    const put = (dryRun: boolean) => post<typeof shareFolder>(this.#pathOf(peerId), { as, dryRun } as never, 'PUT')
    const work = async () => {
      if ((await put(true)).members.find((now) => now.peerId === peerId)?.role !== seen?.role)
        throw new ApiError(
          'E_PAGE_OUTDATED',
          t('“{0}” has changed since it was shown, so nothing was done.', this.#folder),
        )
      return put(false)
    }
    const loss = seen && lossOf(seen, as)
    const result = seen
      ? t('{0} now {1}.', nameOf(seen), ROLES[as])
      : t('The folder is shared. It can now be accepted on the other machine.')
    void this.#sharing.run(work, {
      ask: loss === undefined ? undefined : { loss, verb: t('Change the role') },
      done: ({ warnings = [] }) => [result, ...warnings].join(' '),
    })
  }

  #pathOf(peerId: string): never {
    return folderPath(this.#folder, 'nodes', peerId)
  }
}

customElements.define('share-folder-dialog', ShareFolderDialog)
