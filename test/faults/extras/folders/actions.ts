/** What happens while files are on their way. To cover a new verb, add it to an action, or add an action to a table. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { existsSync, readFileSync, readlinkSync, rmSync, symlinkSync, watch } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { eventually } from '../../../helpers/processes.ts'
import type { Dice } from '../../../simulation/dice.ts'
import { checkTrash, joinFolder, removeLinks, share } from './checks.ts'
import { CUSTODY } from './custody.ts'
import { contentOf, pathsIn } from './oracle.ts'
import { LARGE_BYTES } from './person.ts'
import { DEVICES, type World } from './world.ts'

/** @param device - one that was chosen at random */
export type Action = (world: World, dice: Dice, device: string) => Promise<unknown>

const OWNERS = ['desk', 'laptop']
/** No node of the mesh has this id. */
const STRANGER = '12D3KooWBmAwcd4PJNJvfV89HwE48nwkRmAgo8Vy3uQEyNNHBox2'

/** Starts a transfer, and returns at a random moment of it. A device begins to scan after 200 ms. */
async function transfer(world: World, dice: Dice, device: string): Promise<void> {
  world.edit(device, dice, (person) => person.addAlbum())
  await delay(dice.between(150, 500))
}

/** Starts each command during a transfer from its node. */
async function during(world: World, dice: Dice, node: string, ...commands: string[]): Promise<void> {
  for (const command of commands) {
    await transfer(world, dice, node)
    await world.attempt(node, command)
  }
}

/** Returns when the home cell writes to its log, which it does just before it answers a commit. */
async function nextCommit(world: World): Promise<void> {
  const log = world.path('desk', 'cell', 'log')
  if (!existsSync(log) && world.wasRolledBack) return
  const watcher = watch(log)
  await once(watcher, 'change', { signal: AbortSignal.timeout(3000) }).catch(() => undefined)
  watcher.close()
}

async function admit(world: World, name: string, role: string, ...invitation: string[]): Promise<string> {
  await eventually(`${name} joins`, () =>
    world.mesh.join(name, 'desk', role, ...invitation).then(
      () => true,
      (error: unknown) => world.note(String(error)),
    ),
  )
  await world.start(name)
  return (await world.insist(name, 'id')).peerId
}

/** The node keeps running, and may remove a directory while it is being listed. */
const pathsOn = (world: World, device: string): Promise<string[]> =>
  eventually(`the files of ${device} are listed`, () =>
    Promise.try(() => pathsIn(world.directory(device))).catch(() => undefined),
  )

/** Somebody may change or delete the file at any time, and then there is no link. */
async function linkOneFile(world: World): Promise<void> {
  const [path = 'nothing'] = await pathsOn(world, 'desk')
  const refusal = /E_FOLDER_/
  const made = await world.attempt('desk', ['folder', 'link', world.folder, path], refusal)
  await world.attempt('desk', `folder links ${world.folder}`)
  await world.attempt('desk', ['folder', 'unlink', world.folder, made?.link ?? 'none'], made ? undefined : /./)
}

/** The link points at its own directory, so a device that followed it would find every file again. */
async function sendSymlink(world: World, dice: Dice): Promise<void> {
  const [from, to] = dice.chance(0.5) ? ['desk', 'friend'] : ['friend', 'desk']
  const name = world.newName('symlink')
  symlinkSync('.', join(world.directory(from), name))
  for (const device of [from, to]) await during(world, dice, device, `folder status ${world.folder} --wait`)
  const hasArrived = () => Promise.try(() => readlinkSync(join(world.directory(to), name)) === '.').catch(() => false)
  if (!world.isDisturbed) await eventually(`${name} arrives on ${to}`, hasArrived)
  world.note(`${name} of ${from} has arrived on ${to}: ${await hasArrived()}`)
}

/** The commands of these actions must succeed, unless the round also has an action of another table. */
export const HARMLESS: Record<string, Action> = {
  async share(world, dice) {
    const whom = `${world.folder} ${STRANGER}`
    const commands = [`folder share ${whom} --as reader`, `folder share ${whom} --as writer`, `folder unshare ${whom}`]
    await world.alone(STRANGER, () => during(world, dice, dice.pick(OWNERS)!, ...commands))
  },
  async 'issue and revoke a key'(world, dice) {
    const owner = dice.pick(OWNERS)!
    await transfer(world, dice, owner)
    const issued = await world.attempt(owner, `folder key add ${world.folder}`)
    await during(
      world,
      dice,
      owner,
      `folder key ls ${world.folder}`,
      `folder key revoke ${world.folder} ${issued?.key} --yes`,
    )
  },
  async 'turn symbolic links on and off'(world, dice) {
    const owner = dice.pick(OWNERS)!
    await world.alone(STRANGER, async () => {
      await transfer(world, dice, owner)
      // An interrupted action may have left the folder shared with a node whose release is not known.
      const isOn = await world.attempt(owner, `folder symlinks ${world.folder} on`, /E_MEMBER_OUTDATED/)
      if (isOn) await sendSymlink(world, dice)
      await during(world, dice, owner, `folder symlinks ${world.folder} off`)
    })
  },
  'turn direct sync off and on': (world, dice) =>
    during(world, dice, dice.pick(OWNERS)!, `folder direct ${world.folder} off`, `folder direct ${world.folder} on`),
  pause: (world, dice, device) =>
    during(world, dice, device, `folder pause ${world.folder}`, `folder resume ${world.folder}`),
  async look(world, dice, device) {
    await transfer(world, dice, device)
    await world.attempt(device, `folder status ${world.folder} --verify`, /is paused/)
    await during(world, dice, device, `folder history ${world.folder}`, `folder history ${world.folder} --deleted`)
    await world.attempt(device, `folder history ${world.folder} work`)
    await world.attempt(device, ['folder', 'restore', world.folder, '--to', world.path(world.newName('restored'))])
    await world.attempt('desk', 'member ls')
    await world.attempt('friend', 'host ls')
    await linkOneFile(world)
  },
  async 'collect garbage'(world, dice) {
    await Promise.all(DEVICES.map((device) => during(world, dice.fork(), device, 'repo gc')))
  },
  async 'restore missing files'(world, dice, device) {
    world.oracle.mayRepeatThePast = true
    await transfer(world, dice, device)
    const history = await world.attempt(device, `folder history ${world.folder}`)
    const at = dice.pick<{ version: string }>(history?.versions.slice(0, 5) ?? [])?.version ?? '0s'
    await world.attempt(
      device,
      `folder restore ${world.folder} --at ${at}${dice.chance(0.5) ? ' --beside' : ''}`,
      /"skipped"/,
    )
    const trash = await world.attempt(device, `folder trash ls ${world.folder}`)
    const id = dice.pick<{ id: string }>(trash?.files ?? [])?.id ?? 'nothing'
    await world.attempt(device, `folder trash restore ${world.folder} ${id}`, /"skipped"|has no/)
    await during(world, dice, device, `folder trash empty ${world.folder} --stored --yes`)
  },
  async settle(world, dice, device) {
    const [name, keep] = [world.newName('letter'), dice.pick(['original', 'copy', 'both'])]
    for (const writer of DEVICES) world.edit(writer, dice, (person) => person.write(name))
    for (const writer of DEVICES) await world.attempt(writer, `folder status ${world.folder} --wait`)
    await transfer(world, dice, device)
    const copy = dice.pick<string>((await world.attempt(device, `folder status ${world.folder}`))?.conflicts ?? [])
    const bytes = await Promise.try(() => readFileSync(join(world.directory(device), copy!))).catch(() => undefined)
    if (bytes !== undefined) world.oracle.settled({ device, path: copy!, content: contentOf(bytes) }, keep)
    // Somebody may move or delete the copy at any time.
    const command = ['folder', 'settle', world.folder, bytes === undefined ? name : copy, '--keep', keep]
    await world.attempt(device, command, /E_FOLDER_(PATH|UNKNOWN)|not a conflict copy/)
  },
  /** Files that are written outside the selection have no base afterwards, and may become conflict copies. */
  async 'hold a part'(world, dice, device) {
    world.oracle.mayRepeatThePast = true
    await transfer(world, dice, device)
    const [album = '.'] = (await pathsOn(world, device)).map((path) => path.split('/')[0]!)
    await world.attempt(device, ['folder', 'only', world.folder, album], /has no/)
    await transfer(world, dice, dice.pick(DEVICES)!)
    await world.attempt(device, `folder status ${world.folder} --wait`)
    await world.attempt(device, `folder only ${world.folder} --all`)
  },
  /** A folder stays with a home cell that has not left the mesh. */
  async 'try to move'(world, dice) {
    const owner = dice.pick(OWNERS)!
    await transfer(world, dice, owner)
    assert.equal(await world.attempt(owner, `folder move ${world.folder}`, /E_FOLDER_HOME/), undefined)
  },
  async 'change hosts'(world, dice) {
    const hosts = `folder hosts ${world.folder} --with=`
    await during(world, dice, dice.pick(OWNERS)!, hosts, `${hosts}friend`)
  },
}

export const DISTURBING: Record<string, Action> = {
  'keep a file open': CUSTODY['keep a file open']!,
  async recover(world, dice, device) {
    await transfer(world, dice, device)
    const directory = world.path(world.newName('recovered'))
    await world.attempt(device, ['folder', 'recover', directory, '--key', world.path('recovery.key')])
  },
  async prune(world, dice, device) {
    // A device that cannot look up its unanswered commit keeps both sides.
    world.oracle.hasLostHistory = world.oracle.mayRepeatThePast = true
    await during(world, dice, 'desk', `folder keep ${world.folder} --for 7d --thin-after 1d`)
    for (const writer of [device, 'desk']) {
      await transfer(world, dice, writer)
      await world.attempt('desk', `folder prune ${world.folder} --yes`)
    }
  },
  async 'stop hosting'(world, dice) {
    const end = dice.pick(['host rm desk --yes', 'host rm desk --now --yes'])!
    await during(world, dice, 'friend', 'host allow desk --space 1KiB', end, 'repo gc')
    await world.insist('friend', 'host allow desk --space 1GiB')
  },
  async 'take a role away'(world, dice) {
    const device = dice.pick(['laptop', 'friend'])!
    await transfer(world, dice, device)
    if (dice.chance(0.5)) await share(world, device, 'reader')
    else await world.attempt('desk', `folder unshare ${world.folder} ${world.peerIds[device]}`)
    // A reader receives again what was deleted on its disk.
    world.oracle.mayUndoDeletions = true
    await transfer(world, dice, device)
    await share(world, device)
  },
  async 'leave and join'(world, dice, device) {
    world.oracle.mayRepeatThePast = true
    await during(world, dice, device, `folder rm ${world.folder} --yes`)
    await transfer(world, dice, dice.pick(DEVICES)!)
    await joinFolder(world, device)
  },
  kill: (world, dice, device) =>
    world.alone(device, async () => {
      await transfer(world, dice, dice.pick(DEVICES)!)
      await world.kill(device)
      await transfer(world, dice, device)
      await world.start(device)
    }),
  async 'kill at a commit'(world, dice, device) {
    const victim = dice.pick([device, 'desk'])!
    await world.alone(victim, async () => {
      world.edit(device, dice, (person) => person.addAlbum())
      await nextCommit(world)
      await world.kill(victim)
      await transfer(world, dice, device)
      await world.start(victim)
    })
  },
  async 'lose an answer'(world, dice) {
    const device = dice.pick(['laptop', 'friend'])!
    world.edit(device, dice, (person) => person.addAlbum())
    await nextCommit(world)
    world.mesh.disturb(device, 'inbound')
    world.note(`${device} hears nothing`)
    await transfer(world, dice, 'desk')
    await transfer(world, dice, device)
    world.mesh.hangUp()
    world.mesh.disturb(device, undefined)
  },
  /** Often the room that is left takes listings and small files, but not the large ones. */
  'fill a store': (world, dice, device) =>
    world.alone(device, async () => {
      await world.insist(device, 'repo gc')
      const { usedBytes } = await world.insist(device, 'repo stat')
      const freeBytes = dice.pick([0, 0.1, 0.5, 0.9, 0.9, 1.5])! * LARGE_BYTES
      await world.kill(device)
      await world.start(device, { KAIROS_CONTENT_QUOTA_BYTES: String(usedBytes + freeBytes) })
      const mover = dice.pick([device, device, 'laptop'])!
      world.edit(mover, dice, (person) => person.moveAll())
      world.suspectVersions.add((await world.attempt(mover, `folder status ${world.folder}`))?.version)
      await during(world, dice, device, `folder status ${world.folder}`)
      await world.kill(device)
      await world.start(device)
    }),
}

/** A round has at most one of these, because two together would rightly lose files or the quorum. */
export const EXCLUSIVE: Record<string, Action> = {
  'damage blocks': CUSTODY['damage blocks']!,
  async 'invite a device'(world, dice) {
    const tablet = world.newName('tablet')
    world.oracle.newcomers.add(tablet)
    const peerId = await world.alone('desk', async () => {
      await world.insist('desk', `folder history ${world.folder}`)
      return admit(world, tablet, 'light', '--folder', world.folder)
    })
    await transfer(world, dice, 'desk')
    await world.insist(tablet, ['folder', 'join', world.folder, world.directory(tablet)], /E_FOLDER_EXISTS/)
    for (let edits = 0; edits < 3; edits++) {
      await transfer(world, dice, tablet)
      world.edit(tablet, dice, (person) => person.changeSomething())
    }
    const status = () => world.attempt(tablet, `folder status ${world.folder} --wait`)
    await eventually(`${tablet} is in sync`, async () => {
      const state = (await status())?.state
      if (state === 'incomplete') removeLinks(world, tablet)
      return state === 'in sync'
    })
    await checkTrash(world, tablet)
    await during(world, dice, 'desk', `member rm ${peerId} --stolen`, `folder unshare ${world.folder} ${peerId}`)
    await world.kill(tablet)
    world.mesh.forget(tablet)
  },
  async 'add a full node'(world, dice) {
    const spare = world.newName('spare')
    await world.alone('desk', () => admit(world, spare, 'full'))
    await world.insist('desk', `member label ${spare} room=attic`)
    await during(world, dice, 'desk', `member grant ${spare} issue`, `member release ${spare}`, 'member drain desk')
    await during(world, dice, 'desk', `cell transfer ${spare}`)
    await world.insist('desk', 'member undrain desk')
    await during(world, dice, 'desk', `member sleeps ${spare}`, `member always-on ${spare}`)
    await during(world, dice, 'desk', `member replace ${spare} --dry-run`, `member rename ${spare} ${spare}-renamed`)
    await transfer(world, dice, 'laptop')
    await world.alone('desk', async () => {
      const stall = world.hasLostBlocks ? /no member has a whole copy/ : undefined
      if ((await world.insist(spare, 'leave --yes', stall)) === true)
        await world.insist(spare, 'leave --no-drain --yes')
    })
    await world.mesh.end(spare)
    world.mesh.forget(spare)
  },
  'restore the home cell': (world, dice, device) =>
    world.alone('desk', async () => {
      const backup = world.path(world.newName('backup'))
      await transfer(world, dice, device)
      await world.archive('desk', ['backup', '-o', backup])
      await during(world, dice, device, `folder status ${world.folder}`)
      await world.kill('desk')
      world.wasRolledBack = world.oracle.hasLostHistory = world.oracle.mayRepeatThePast = true
      if (dice.chance(0.5)) rmSync(world.path('desk'), { recursive: true })
      await world.archive('desk', ['restore', backup, '--yes'])
      await world.start('desk')
      await world.insist('desk', 'share confirm')
    }),
  async 'begin a new folder'(world, dice) {
    world.oracle.hasLostHistory = world.oracle.mayRepeatThePast = true
    await during(world, dice, dice.pick(OWNERS)!, `folder rm ${world.folder} --everywhere --yes`)
    await world.addFolder()
    for (const device of ['laptop', 'friend']) await share(world, device)
    await world.attempt('desk', `folder hosts ${world.folder} --with friend`)
  },
}
