/** People edit and share one folder at a time. No content that nobody gave up may be missing from their disks. */
import { setTimeout as delay } from 'node:timers/promises'
import { checkVersions, converge, isBeyondRepair, listFolders, mendDevice } from '../folders/checks.ts'
import { editInTurn } from '../folders/in-turn.ts'
import { Folder } from '../folders/model.ts'
import { NEW_OPERATOR, NEW_VOTER, typeOnAny } from '../joining.ts'
import { DAY_MS, Period } from '../period.ts'
import type { Action, Feature, Node } from '../types.ts'
import { canWrite, explain, isFull, isRunning, type World } from '../world.ts'

const ADD = '{node} adds a folder'
const SHARE = '{node} shares the folder with {node} as writer'
const SHARE_AS_OWNER = '{node} shares the folder with {node} as owner'
const NEW_LAPTOP = '{new} joins {node} as a sleeper'
const CONFLICTING = ['all devices save notes', '10 s pass']
/** All devices use these paths, so that edits collide. `plans` is a file at some times and a directory at others. */
const PATHS = '{notes|notes|work/report|plans|plans/trip}'
const CONFLICT = /\.conflict-[^./]+/
const LARGE_BYTES = 300_000
const RETENTION_MS = 30 * DAY_MS
/** A device begins to scan 200 ms after a change, so the next step meets the transfer. */
const SCAN_MS = 210
/** A cell asks a host that refuses once a minute. */
const MERGE_S = 100
const FOLLOW_S = 30

export function createFeature(world: World): Feature {
  /** A restore can bring back a folder that has ended. */
  const ended: Folder[] = []
  let folder: Folder | undefined
  const findFolder = (prefix: string) => [folder ?? [], ended].flat().find(({ id }) => id?.startsWith(prefix))
  const hasDrive = (node: Node) => folder?.devices.includes(node) && !folder.unmounted.has(node)
  const canEdit = (node: Node) => hasDrive(node) && !node.isOff && !node.isPaused
  const isDevice = (node: Node) => folder?.id && hasDrive(node) && isRunning(node)
  const pathsOn = (node: Node): string[] => [...folder!.filesOn(node).keys()]
  const findConflict = (node: Node) => pathsOn(node).find((path) => CONFLICT.test(path))
  const onDevice = (weight: number, run: Action['run']): Action => ({
    kind: 'folders',
    needs: [ADD],
    weight,
    allows: isDevice,
    run,
  })

  async function add(node: Node): Promise<void> {
    folder = new Folder(world, node.cell)
    folder.addDevice(node)
    for (const path of ['notes', 'work/report']) folder.write(node, path)
    const { ok, json } = await world.type(node, `folder add ${folder.directory(node)} --timeout 30s`)
    // A lost answer takes the recovery key with it, so the person gives that folder up.
    Object.assign(folder, ok ? { id: json.id, recoveryKey: json.recoveryKey } : { isRemoved: true })
  }

  async function awaitSync(node: Node, flag: string): Promise<void> {
    const [before, period] = [[...folder!.filesOn(node).values()], new Period(world, RETENTION_MS)]
    const { ok, json } = await folder!.type(node, 'status', flag)
    if (!ok || json.state !== 'in sync') return
    const contents = before.filter((name) => !folder!.contents.get(name)?.isGivenUp)
    folder!.noteStored(node, contents)
    folder!.versions.set(json.version, { contents, period })
  }

  /** `folder settle` syncs first, so it may replace any content that some device has under that name. */
  async function settleConflict(node: Node, keep: string): Promise<void> {
    const copy = findConflict(node)!
    if (keep === 'original') folder!.giveUp(folder!.filesOn(node).get(copy)!)
    const giveUpOriginals = (): void => {
      for (const [name, { paths }] of folder!.contents)
        if (keep === 'copy' && paths.has(copy.replace(CONFLICT, ''))) folder!.giveUp(name)
    }
    giveUpOriginals()
    await folder!.type(node, 'settle', copy, '--keep', keep)
    giveUpOriginals()
  }

  /** A full node of the home cell is asked last, because its refusal names the owners. */
  async function removeAtHome({ id, name, devices, home }: Folder): Promise<void> {
    const [command, full] = [`folder rm ${id ?? name} --everywhere --yes --timeout 30s`, world.fullNodes(home)]
    const answer = await typeOnAny(world, [...devices.filter((one) => !full.includes(one)), ...full], command)
    const named = answer && /on an owner of the folder \((.*?)\)/.exec(explain(answer))?.[1].split(', ')
    if (named === undefined) return
    const owners = world.nodes.filter(({ names, peerId }) => [...names, peerId].some((one) => named.includes(one)))
    const alive = owners.filter(({ state }) => state === 'member')
    if (alive.length === 0) for (const { peerId } of owners) await typeOnAny(world, full, `member rm ${peerId} --lost`)
    await typeOnAny(world, [...alive, ...full], command)
  }

  /** Removes the folder everywhere. The files stay on the disks. */
  async function end(old: Folder): Promise<void> {
    if (old === folder) {
      old.checkDisks(false)
      ended.push(old)
      folder = undefined
    }
    if (!old.home.isGone) await removeAtHome(old)
    for (const node of world.members().filter(canWrite))
      if ((await listFolders(world, node)).some(({ name }) => name === old.name)) await old.type(node, 'rm', '--yes')
  }

  async function mend(node: Node): Promise<void> {
    const names = (await listFolders(world, node)).map(({ name }) => name)
    for (const old of ended.filter(({ name }) => names.includes(name))) await end(old)
    if (folder === undefined || !names.includes(folder.name)) return
    if (folder.isRemoved || folder.home.isGone || isBeyondRepair(folder, await mendDevice(world, folder, node)))
      await end(folder)
  }

  /** An owner gives the folder a new home, and each running device must follow. `checkDisks` finds a lost file. */
  async function move(current: Folder, node: Node): Promise<boolean> {
    const { ok, json } = await current.type(node, 'move', '--force')
    if (!ok) return false
    current.home = world.cells.find(({ name }) => name === json.cell)!
    current.isShaken = true
    const isHealthy = () => world.stepsBegun === 1 && current.devices.every(isRunning)
    const isBehind = async (one: Node) =>
      (await listFolders(world, one)).some(({ id, cell }) => id === current.id && cell !== json.cell)
    const { members = [] } = (await current.type(node, 'status', '--wait')).json
    for (const one of current.devices.filter(({ peerId }) => members.some((member) => member.peerId === peerId)))
      if (isHealthy() && !(await world.within(FOLLOW_S, async () => !(await isBehind(one)))) && isHealthy())
        world.report('a device does not follow its folder to the new home', one.id)
    return true
  }

  async function moveOrEnd(prefix: string): Promise<void> {
    const old = findFolder(prefix)
    if (old === undefined) return
    if (old === folder && !old.isRemoved) {
      for (const node of old.devices.filter(isRunning)) if (await move(old, node)) return
    }
    await end(old)
  }

  /** A successor or a restored node is offered the folder, and its owner gives it a directory. */
  async function acceptOffers(current: Folder): Promise<void> {
    for (const node of world.fullNodes().filter((one) => !current.devices.includes(one)))
      if (JSON.stringify((await world.get(node, 'folder-offers')) ?? '').includes(current.id)) current.addDevice(node)
  }

  /** Lets the owners merge. The folder is begun anew if it has none, or if the refusal lasts and its status says so. */
  async function mergeWithHost(prefix: string): Promise<void> {
    const old = findFolder(prefix)
    if (old === undefined) return
    if (old !== folder || old.isRemoved) return end(old)
    await acceptOffers(old)
    let owner: Node | undefined
    for (const node of old.devices) {
      const status = await mendDevice(world, old, node)
      if (isBeyondRepair(old, status)) return end(old)
      if (status?.members?.some(({ peerId, role }) => peerId === node.peerId && role === 'owner')) owner = node
    }
    const isMerged = async (): Promise<boolean> =>
      !(await world.ask(owner!, `folder status ${old.name}`)).stdout.includes('If the host still refuses')
    if (old.isShaken && !(owner && (await world.within(MERGE_S, isMerged)))) await end(old)
  }

  async function observe(): Promise<void> {
    for (const old of ended) old.isShaken ||= old.home.isRecovered
    if (folder === undefined) return
    folder.hideFormerDevices()
    folder.isShaken ||= folder.home.isRecovered
    for (const { name, isRecovered } of world.cells)
      if (isRecovered || world.happened.has('hosting')) folder.doubtfulHosts.add(name)
  }

  const findShaken = (): Folder[] => [folder ?? [], ended].flat().filter((one) => one.isShaken || one.home.isRecovered)

  return {
    work: { folders: 5 },
    actions: {
      '{node} adds a folder': { kind: 'folders', weight: 30, allows: (node) => !folder && canWrite(node), run: add },
      '{node} shares the folder with {node} as {writer|writer|owner|reader}': {
        kind: 'folders',
        needs: [ADD, NEW_VOTER],
        weight: 20,
        allows: (by, node) => isDevice(by) && canWrite(node) && !folder!.devices.includes(node),
        run: async (by, node, role) =>
          (await folder!.type(by, 'share', node.peerId, '--as', role)).ok && folder!.join(node),
      },
      '{node} {unshares|demotes} the device {node}': {
        kind: 'folders',
        needs: [ADD, SHARE, NEW_VOTER, SHARE],
        weight: 2,
        allows: (by, _, node) => by !== node && isDevice(by) && hasDrive(node),
        run: (by, how, { peerId }) =>
          how === 'unshares' ? folder!.type(by, 'unshare', peerId) : folder!.type(by, 'share', peerId, '--as reader'),
      },
      [`{node} saves ${PATHS}`]: {
        kind: 'folders',
        needs: [ADD],
        weight: 4,
        allows: canEdit,
        run(node, path) {
          folder!.write(node, path)
          return delay(SCAN_MS)
        },
      },
      [`all devices save ${PATHS}`]: {
        kind: 'folders',
        needs: [ADD, SHARE, NEW_VOTER, SHARE],
        weight: 2,
        allows: () => folder?.devices.filter(canEdit).length > 1,
        run(path) {
          for (const node of folder!.devices.filter(canEdit)) folder!.write(node, path)
          return delay(SCAN_MS)
        },
      },
      '{node} and {node} edit {notes|work/report|plans/trip} in turn {1..4} times while the home cell is off': {
        kind: 'folders',
        needs: [ADD, NEW_LAPTOP, NEW_LAPTOP, SHARE, SHARE, SHARE],
        weight: 12,
        lastsMs: 20_000,
        allows: (one, other) => one !== other && [one, other].every((node) => isDevice(node) && node.kind !== 'voter'),
        run: (one, other, path, turns) => editInTurn(world, folder!, [one, other], path, turns),
      },
      '{node} turns direct sync {on|on|off}': onDevice(0.3, (node, state) => folder!.type(node, 'direct', state)),
      '{node} saves an album of {2..8} files': {
        kind: 'folders',
        needs: [ADD],
        weight: 3,
        allows: canEdit,
        run(node, count) {
          const album = world.numbered('album')
          for (let at = 1; at <= count; at++) folder!.write(node, `${album}/${at}`, at === 1 ? LARGE_BYTES : 100 * at)
          return delay(SCAN_MS)
        },
      },
      '{node} {moves|deletes} the {file|top} of path {1..9}': {
        kind: 'folders',
        needs: [ADD],
        weight: 4,
        allows: (node) => canEdit(node) && pathsOn(node).length > 0,
        run(node, verb, part, number) {
          const path = pathsOn(node)[(number - 1) % pathsOn(node).length]
          folder![verb === 'moves' ? 'move' : 'delete'](node, part === 'top' ? path.split('/')[0] : path)
          return delay(SCAN_MS)
        },
      },
      '{node} {syncs|syncs|verifies} the folder': onDevice(3, (node, verb) =>
        awaitSync(node, verb === 'syncs' ? '--wait' : '--verify'),
      ),
      '{node} settles a conflict and keeps {original|copy|both}': {
        ...onDevice(4, settleConflict),
        needs: [ADD, SHARE, ...CONFLICTING, NEW_VOTER, SHARE, ...CONFLICTING],
        allows: (node) => isDevice(node) && findConflict(node),
      },
      '{node} pauses the folder for {1..30} s': onDevice(1, async (node, seconds) => {
        await folder!.type(node, 'pause')
        await delay(1000 * seconds)
        await folder!.type(node, 'resume')
      }),
      '{node} holds only {work|notes} for {1..30} s': onDevice(1, async (node, path, seconds) => {
        folder!.reliant.add(node)
        await folder!.type(node, 'only', path)
        await delay(1000 * seconds)
        await folder!.type(node, 'only', '--all')
      }),
      '{node} restores version {1..5} of the folder': onDevice(1, async (node, number) => {
        await folder!.type(node, 'history', '--deleted')
        const { versions = [] } = (await folder!.type(node, 'history')).json
        const chosen = versions[number - 1] ?? versions.at(-1)
        if (chosen && hasDrive(node)) await folder!.type(node, 'restore', '--at', chosen.version, '--beside')
      }),
      '{node} restores a file from the trash and empties it': onDevice(1, async (node) => {
        const [file] = (await folder!.type(node, 'trash ls')).json.files ?? []
        if (file !== undefined) await folder!.type(node, 'trash restore', file.id)
        folder!.reliant.add(node)
        await folder!.type(node, 'trash empty', '--stored --yes')
      }),
      '{node} issues and revokes a recovery key': onDevice(0.5, async (node) => {
        const { ok, json } = await folder!.type(node, 'key add')
        await folder!.type(node, 'key ls')
        if (ok) await folder!.type(node, 'key revoke', json.key, '--yes')
      }),
      '{node} turns symbolic links {on|off}': onDevice(0.3, (node, state) => folder!.type(node, 'symlinks', state)),
      '{node} {prunes|thins} the history of the folder': {
        kind: 'folders',
        needs: [ADD],
        allows: (node) => isDevice(node) && isFull(node) && node.cell === folder!.home,
        run(node, verb) {
          folder!.hasShortHistory = true
          return verb === 'prunes'
            ? folder!.type(node, 'prune', '--yes')
            : folder!.type(node, 'keep', '--for 7d --thin-after 1d')
        },
      },
      '{node} has the folder hosted by {node}': {
        kind: 'folders',
        needs: [ADD, NEW_OPERATOR],
        weight: 4,
        allows: (node, host) => isDevice(node) && isFull(host) && isRunning(host) && host.cell !== folder!.home,
        async run(node, host) {
          await world.type(host, `host allow ${folder!.home.name} --space 100MiB --timeout 10s`)
          await folder!.type(node, 'hosts', '--with', host.cell.name)
        },
      },
      '{node} moves the folder to its cell': {
        kind: 'folders',
        needs: [NEW_OPERATOR, ADD, SHARE_AS_OWNER, 'the operator of {node} leaves'],
        weight: 20,
        allows: (node) => isDevice(node) && folder!.home.isGone,
        run: (node) => move(folder!, node),
      },
      '{node} takes the folder from its hosts': onDevice(0.3, (node) => folder!.type(node, 'hosts', '--with=')),
      '{node} leaves the folder for {1..30} s': onDevice(1, async (node, seconds) => {
        await folder!.type(node, 'rm', '--yes')
        await delay(1000 * seconds)
        if (hasDrive(node)) await folder!.join(node)
      }),
      '{node} removes the folder everywhere': onDevice(0.2, (node) => {
        folder!.isRemoved = true
        return folder!.type(node, 'rm', '--everywhere --yes')
      }),
      'the drive of {node} is not mounted for {1..60} s': {
        kind: 'folders',
        needs: [ADD],
        // A command that has just been given the directory would rightly take the mount point for it.
        allows: (node) => hasDrive(node) && folder!.id && !folder!.isTypingOn(node),
        async run(node, seconds) {
          folder!.unmount(node)
          await Promise.all([folder!.type(node, 'status'), delay(1000 * seconds)])
          folder!.mount(node)
        },
      },
    },
    remedies: {
      'folder status': {
        // A conflict or a skipped file asks only for a look.
        applies: ({ complaint: { isWarning, actions } }) => !isWarning || actions.length > 1,
        follow: ({ action, complaint }) =>
          action.on === 'here' ? mend(complaint.node) : mergeWithHost(action.args[0]),
      },
      'folder move': { follow: ({ action }) => moveOrEnd(action.args[0]) },
      // The cell pins the lost versions of a folder again for as long as the folder exists.
      'folder rm': {
        applies: ({ action: { args, if: premise } }) =>
          premise === 'lost' ? findFolder(args[0]) : findShaken().includes(findFolder(args[0])!),
        follow: ({ action }) => end(findFolder(action.args[0])!),
      },
    },
    onLoss(node) {
      for (const one of [folder ?? [], ended].flat()) {
        one.hideFormerDevices()
        one.isShaken ||= isFull(node) && node.cell === one.home
        one.doubtfulHosts.add(node.cell.name)
      }
    },
    afterStep: observe,
    review: observe,
    async check() {
      if (folder === undefined) return
      if (folder.isRemoved || folder.home.isGone) return end(folder)
      await acceptOffers(folder)
      const synced = await converge(world, folder)
      if (synced.length === 0) return end(folder)
      folder.checkDisks(true)
      await checkVersions(world, folder, synced)
    },
  }
}
