import { expect } from 'chai'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { drawIcon } from '../../../bootstrap/desktop/controller/icon.ts'
import { Notices } from '../../../bootstrap/desktop/controller/notices.ts'
import { settingFor } from '../../../bootstrap/desktop/controller/ports.ts'
import { isDischarging } from '../../../bootstrap/desktop/controller/power.ts'
import { planFor, type Membership } from '../../../bootstrap/desktop/controller/screens.ts'
import { diskSentence, sentenceFor } from '../../../bootstrap/desktop/controller/sentences.ts'
import { directoryName, Setup, type SetupInit } from '../../../bootstrap/desktop/controller/setup.ts'
import {
  isOnline,
  menuOf,
  stateOf,
  troublesOf,
  type Folder,
  type View,
} from '../../../bootstrap/desktop/controller/status.ts'
import { findCause } from '../../../node/extras/files/folders/sync/causes.ts'
import type { Preview } from '../../../node/mesh/membership/preview.ts'
import type { Alert } from '../../../node/extras/ops/watch/routes.ts'

const folder = (more: Partial<Folder> = {}): Folder => ({
  id: 'a',
  name: 'photos',
  state: 'in sync',
  reason: null,
  conflicts: [],
  skipped: [],
  ...more,
})
const view = (more: Partial<View> = {}): View => ({
  node: 'running',
  isOnline: true,
  folders: [folder()],
  alerts: [],
  awaited: 0,
  ...more,
})
const having = (...changes: Partial<Folder>[]): View => view({ folders: changes.map(folder) })
const alert = (more: Partial<Alert> = {}) =>
  ({
    id: 'quota',
    kind: 'quota',
    text: 'full',
    severity: 'warning',
    state: 'firing',
    isSilenced: false,
    ...more,
  }) as Alert
const BY_HAND = { state: 'paused', reason: 'any words', causes: ['paused-by-hand'] } as const
const CUT_OFF = { state: 'failed', reason: 'waiting for nas', causes: ['home-unreachable'] } as const

describe('the tray of the desktop application', () => {
  const cases: [string, View, string][] = [
    ['every folder is', view(), 'in sync'],
    ['one folder transfers', having({}, { state: 'syncing' }), 'syncing'],
    ['an accepted folder has not arrived', view({ awaited: 1 }), 'syncing'],
    ['the person has paused it, even without a connection', { ...having(BY_HAND), isOnline: false }, 'paused'],
    ['the home cell cannot be reached', having(CUT_OFF), 'offline'],
    ['there is no connection, whatever the alerts say', view({ isOnline: false, alerts: [alert()] }), 'offline'],
    ['a folder has a conflict', having({ conflicts: ['a.conflict-x-12345678'] }), 'needs attention'],
    ['a mass change has paused a folder', having({ state: 'paused', reason: 'over 100 files' }), 'needs attention'],
    ['an alert fires', view({ alerts: [alert()] }), 'needs attention'],
    [
      'alerts are silenced or pending',
      view({ alerts: [alert({ isSilenced: true }), alert({ state: 'pending' })] }),
      'in sync',
    ],
    ['the node cannot start', view({ node: { code: 'E_DISK_FULL', message: '' } }), 'needs attention'],
  ]
  for (const [when, given, state] of cases)
    it(`shows "${state}" when ${when}`, () => void expect(stateOf(given)).to.equal(state))

  it('offers to resume only what the person has paused', () => {
    const ids = (given: View) => menuOf(given, { startsAtLogin: false, isLowPower: false }).map((item) => item?.id)
    expect(ids(having(BY_HAND)))
      .to.include('resume')
      .and.not.include('pause')
    expect(ids(having({ state: 'paused', reason: 'over 100 files' }))).not.to.include('resume')
  })

  it('says with whom a folder is level while its home cell is off, and what waits', () => {
    const lines = (given: View) => menuOf(given, { startsAtLogin: false, isLowPower: false }).map((item) => item?.text)
    const away = { state: 'failed' as const, causes: ['home-unreachable'], waitingFor: ['desk'] }
    expect(lines(having({ ...away, levelWith: ['bay'], waitingChanges: 2 })).slice(0, 3)).to.deep.equal([
      'Offline',
      '“photos” is level with bay',
      '2 changes in “photos” must wait for desk',
    ])
    const skipped = [{ reason: 'it waits for bay', awaits: ['bay'] }]
    expect(lines(having({ state: 'incomplete', causes: ['awaits-device'], skipped })).slice(0, 2)).to.deep.equal([
      'Syncing',
      '“photos” has files that wait for another computer',
    ])
  })

  it('is online with a full node of the cell, or as the only one', () => {
    const [away, light] = [{ role: 'full', connected: false } as const, { role: 'light', connected: true } as const]
    expect([isOnline('full', [light]), isOnline('full', [away]), isOnline('light', [away, light])]).to.eql([
      true,
      false,
      false,
    ])
  })

  it('has a different icon for each state', () => {
    const states = ['in sync', 'syncing', 'paused', 'offline', 'needs attention'] as const
    expect(new Set(states.map((state) => drawIcon(state, 16).join())).size).to.equal(states.length)
  })
})

describe('the notifications of the desktop application', () => {
  const conflicts = (...names: string[]) =>
    troublesOf(having({ conflicts: names.map((name) => `${name}.conflict-my-pc-1a2b3c4d.txt`) }))

  it('tell the conflicts of a folder together and once, also across a restart', () => {
    const notices = new Notices([], 0)
    const [first, ...others] = notices.about(conflicts('dir/a', 'b'), 0)
    expect(first!.text).to.match(/^“a.txt” was changed on two devices.*And 1 more/)
    expect([others, notices.about([], 1000), notices.about(conflicts('b'), 2000)].flat()).to.eql([])
    expect(new Notices(notices.told, 9e9).about(conflicts('b', 'c'), 9e9)[0]!.text).to.match(/^“c.txt”[^(]*$/)
  })

  it('are at most four in ten minutes, and tell later what has lasted', () => {
    const notices = new Notices([], 0)
    const names = [...'abcdef']
    expect(names.flatMap((_, at) => notices.about(conflicts(...names.slice(0, at + 1)), at))).to.have.length(4)
    expect(notices.about(conflicts(...names), 700_000)).to.have.length(1)
  })

  it('wait before they tell of a failure that may pass', () => {
    const [notices, troubles] = [new Notices([], 0), troublesOf(having({ state: 'failed', reason: 'no quorum' }))]
    expect([0, 29_000, 30_000].map((nowMs) => notices.about(troubles, nowMs).length)).to.eql([0, 0, 1])
  })

  it('show a reminder once, unless it is an hour late', () => {
    const [notices, reminder] = [new Notices([], 0), { id: 'r', due: new Date(0).toISOString(), title: 'T', text: 't' }]
    expect([4e6, 1000, 2000].map((nowMs) => notices.remind(reminder, nowMs).length)).to.eql([0, 1, 0])
  })
})

describe('an invitation in the desktop application', () => {
  const link = (more: Partial<Preview> = {}) =>
    ({
      meshId: 'm',
      cell: 'c',
      role: 'light',
      allow: ['folder.sync'],
      folder: { id: 'f', name: 'photos' },
      memberOf: null,
      ...more,
    }) as Preview
  const own = (more: Partial<Membership> = {}): Membership => ({
    name: 'pc',
    cell: 'c',
    allow: ['folder.sync:e'],
    folderIds: [],
    isUnused: false,
    isAttached: false,
    ...more,
  })
  const [same, other] = ['m', 'n'].map((meshId) => link({ memberOf: { meshId, meshName: 'home' } })) as [
    Preview,
    Preview,
  ]

  it('joins as a light node only', () => {
    expect(planFor(link(), undefined)).to.equal('join')
    expect(planFor(link({ role: 'full' }), undefined))
      .to.have.property('refusal')
      .that.matches(/for a server/)
  })

  it('leaves only a mesh that is unused', () => {
    expect(planFor(other, own({ isUnused: true }))).to.equal('join')
    for (const member of [own(), undefined])
      expect(planFor(other, member))
        .to.have.property('refusal')
        .that.matches(/“home”/)
  })

  it('is redeemed by a member only if the member loses no right', () => {
    expect([planFor(same, own()), planFor(same, own({ folderIds: ['f'] }))]).to.eql(['add', 'nothing'])
    const plans = [
      planFor({ ...same, allow: ['folder.sync:f'] }, own()),
      ...[{ allow: undefined }, { allow: ['kv.read'] }, { cell: 'd' }, { isAttached: true }].map((more) =>
        planFor(same, own(more)),
      ),
    ]
    for (const plan of plans)
      expect(plan)
        .to.have.property('refusal')
        .that.matches(/share “photos” with the computer “pc”/)
  })

  it('is not confirmed by a click on the invitation that it has replaced', async () => {
    const joined: string[] = []
    const preview = link({ inviter: { peerId: 'p', name: 'ada' }, folder: null })
    const command = async (...args: string[]) => (args.includes('--dry-run') ? preview : joined.push(args.at(-1)!))
    const setup = new Setup({
      kairos: { command },
      node: { state: 'no mesh', start() {}, stop() {} },
      saved: { now: { awaited: [] } },
      onChange() {},
      startAtLogin() {},
    } as unknown as SetupInit)
    const clicks = []
    for (const ticket of ['kairos1first', 'kairos1second']) {
      await setup.open(ticket)
      clicks.push({ id: 'join' as const, offerId: setup.screen!.offerId! })
    }
    await setup.act(clicks[0]!)
    expect(joined).to.eql([])
    await setup.act(clicks[1]!)
    expect(joined).to.eql(['kairos1second'])
  })

  it('cannot name a device of Windows', () => {
    expect(['NUL', 'com1.txt', 'console'].map(directoryName)).to.eql(['folder-NUL', 'folder-com1.txt', 'console'])
  })

  it('cannot name a directory outside the chosen one, or a hidden one', () => {
    expect(['..', '../../.ssh', '.config', 'a\\b', 'Föto'].map(directoryName)).to.eql([
      'folder',
      'ssh',
      'config',
      'a-b',
      'Föto',
    ])
  })
})

describe('the desktop application', () => {
  it('has its own sentence for each failure that a person can mend, and only for codes that exist', () => {
    const source = readFileSync('bootstrap/desktop/controller/sentences.ts', 'utf8')
    const known = readFileSync('docs/reference/errors.md', 'utf8')
    for (const [code] of source.matchAll(/\bE_[A-Z_]+/g)) expect(known).to.include(`\`${code}\``)
    const codes = ['E_TICKET_EXPIRED', 'E_TICKET_ALTERED', 'E_DISK_FULL', 'E_FOLDER_PATH', 'E_PORT_TAKEN', 'E_OTHER']
    expect(new Set(codes.map((code) => sentenceFor({ code, message: '' }))).size).to.equal(codes.length)
  })

  it('understands why a folder cannot write', () => {
    const said = (code: string) => diskSentence(findCause(Object.assign(new Error(), { code, syscall: 'write' })))
    for (const code of ['ENOSPC', 'EDQUOT']) expect(said(code)).to.match(/is full/)
    for (const code of ['EACCES', 'EROFS']) expect(said(code)).to.match(/may not read or save/)
  })

  it('moves the port that is taken', () => {
    const code = 'E_PORT_TAKEN'
    expect(settingFor({ code, message: '', details: { kind: 'taken-port', subject: 'api.port' } }, 5)).to.eql([
      'api.port',
      '5',
    ])
    const values = ['/ip4/0.0.0.0/tcp/18789', '/ip6/::/tcp/18789', '/ip4/127.0.0.1/tcp/0/ws']
    expect(
      settingFor({ code, message: '', details: { kind: 'taken-address', subject: 'network.listen', values } }, 5),
    ).to.eql(['network.listen', '/ip4/0.0.0.0/tcp/5,/ip6/::/tcp/5,/ip4/127.0.0.1/tcp/0/ws'])
  })

  it('is on battery only while the computer’s own battery discharges without a charger', () => {
    const directory = mkdtempSync(join(tmpdir(), 'kairos-supplies-'))
    const adding = (name: string, fields: Record<string, string>): boolean => {
      mkdirSync(join(directory, name))
      for (const [field, value] of Object.entries(fields)) writeFileSync(join(directory, name, field), `${value}\n`)
      return isDischarging(directory)
    }
    const battery = { type: 'Battery', status: 'Discharging' }
    const seen = [
      adding('mouse', { ...battery, scope: 'Device' }),
      adding('BAT0', battery),
      adding('AC', { type: 'Mains', online: '1' }),
    ]
    rmSync(directory, { recursive: true })
    expect(seen).to.eql([false, true, false])
  })
})
