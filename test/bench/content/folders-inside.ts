import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { RealCell } from '../../helpers/cell/cell.ts'
import { joinFolder } from '../../helpers/content/folder-cell.ts'
import { eventually } from '../../helpers/processes.ts'
import { quantile } from '../figure.ts'
import { answer } from '../loopback-only.ts'
import { twoSyncthings } from './syncthing.ts'

/** Source trees and documents have about ten files in a directory, several levels down. */
const PER_DIRECTORY = 10
const DEPTH = 7
const BRANCHES = 4
const FIRST_FILE = join('data', nameDirectory(0), '0')
const IDLE_S = Number(process.env['BENCH_IDLE_S'] ?? 60)
const LONGEST_MS = 3_000_000

/** This program runs where there is only loopback. It syncs `count` files of `size` bytes between two devices. */
const [root = '', who, count, size, more] = process.argv.slice(2)
process.env['TMPDIR'] = root
await answer(async () => {
  if (more === 'slow') execFileSync('tc', 'qdisc add dev lo root tbf rate 100mbit burst 256k latency 50ms'.split(' '))
  const pair = who === 'Kairos' ? await twoNodes() : await twoSyncthings(root)
  const directories = writeFiles(join(root, 'data'))
  const began = performance.now()
  fs.renameSync(join(root, 'data'), join(pair.from, 'data'))
  await pair.notify()
  const isWhole = ([name, files]: [string, number]) => {
    const path = join(pair.to, 'data', name)
    return fs.existsSync(path) && fs.readdirSync(path).filter((file) => !file.startsWith('.')).length === files
  }
  for (const directory of directories) await eventually('all files', () => isWhole(directory), LONGEST_MS)
  const seconds = (performance.now() - began) / 1000
  const rest = more === 'more' && 'pid' in pair ? await editAndIdle(pair) : {}
  const changes = more === 'changes' && 'pid' in pair ? await renameAndInsert(pair) : {}
  await pair.stop()
  return { seconds, ...rest, ...changes }
})

function nameDirectory(index: number): string {
  const digits = index.toString(BRANCHES).padStart(DEPTH, '0')
  return join(digits.slice(0, 1 - DEPTH), ...digits.slice(1 - DEPTH))
}

function writeFiles(top: string): Map<string, number> {
  const directories = new Map<string, number>()
  for (let file = 0; file < Number(count); file++) {
    const name = nameDirectory(Math.floor(file / PER_DIRECTORY))
    if (!directories.has(name)) fs.mkdirSync(join(top, name), { recursive: true })
    directories.set(name, (directories.get(name) ?? 0) + 1)
    fs.writeFileSync(join(top, name, String(file)), randomBytes(Number(size)))
  }
  return directories
}

async function twoNodes() {
  const cell = await RealCell.of(2, { apart: true })
  const before = more === 'more' ? await idleCost(cell.pid('b')) : { percent: 0, mb: 0 }
  const [from, to] = (await joinFolder(cell, 'bench', ['a', 'b'])) as [string, string]
  const isInSync = async (node: string) =>
    (await cell.get<{ folders: { state: string }[] }>(node, 'folders')).folders[0]!.state === 'in sync'
  const settled = () => eventually('both in sync', async () => (await isInSync('a')) && isInSync('b'), LONGEST_MS)
  await settled()
  return { from, to, pid: cell.pid('b'), before, settled, notify: async () => {}, stop: () => cell.close() }
}

async function renameAndInsert({ from, to, settled }: Awaited<ReturnType<typeof twoNodes>>) {
  const trafficMib = async (name: string, bytes: number, change: (path: string) => void): Promise<number> => {
    await settled()
    const before = loopbackBytes()
    change(join(from, name))
    await eventually(
      'the change',
      () => fs.statSync(join(to, name), { throwIfNoEntry: false })?.size === bytes,
      LONGEST_MS,
    )
    await settled()
    return (loopbackBytes() - before) / 2 ** 20
  }
  const renameMib = await trafficMib('renamed', Number(size), (path) => fs.renameSync(join(from, FIRST_FILE), path))
  const insertMib = await trafficMib('renamed', Number(size) + 1, (path) => {
    fs.writeFileSync(join(root, 'edited'), Buffer.concat([Buffer.of(0), fs.readFileSync(path)]))
    fs.renameSync(join(root, 'edited'), path)
  })
  return { renameMib, insertMib }
}

async function editAndIdle({ from, to, pid, before, settled }: Awaited<ReturnType<typeof twoNodes>>) {
  await settled()
  const after = await idleCost(pid)
  const idle = { idlePercent: after.percent - before.percent, idleMb: after.mb - before.mb }
  const edits: Array<{ seconds: number; bytes: number }> = []
  for (let edit = 0; edit < 5; edit++) {
    const [began, bytes] = [performance.now(), loopbackBytes()]
    fs.writeFileSync(join(from, FIRST_FILE), `edit ${edit}`)
    const read = () => fs.promises.readFile(join(to, FIRST_FILE), 'utf8').catch(() => '')
    await eventually('the edit', async () => (await read()) === `edit ${edit}`)
    const seconds = (performance.now() - began) / 1000
    await settled()
    edits.push({ seconds, bytes: loopbackBytes() - bytes })
  }
  const middle = (key: 'seconds' | 'bytes') =>
    quantile(
      edits.map((edit) => edit[key]),
      0.5,
    )
  return { ...idle, editSeconds: middle('seconds'), editKib: middle('bytes') / 1024 }
}

async function idleCost(pid: number): Promise<{ percent: number; mb: number }> {
  await delay(IDLE_S * 1000)
  const ticks = cpuTicks(pid)
  await delay(IDLE_S * 1000)
  return { percent: (cpuTicks(pid) - ticks) / IDLE_S, mb: memoryMb(pid) }
}

/** The processes have a namespace of their own, but /proc still counts with the ids of the machine. */
function procOf(pid: number, file: string): string {
  const own = fs.readlinkSync('/proc/self')
  const children = fs.readFileSync(`/proc/${own}/task/${own}/children`, 'utf8').trim().split(' ')
  const outer = children.find((child) =>
    new RegExp(`^NSpid:.*\\s${pid}$`, 'm').test(fs.readFileSync(`/proc/${child}/status`, 'utf8')),
  )
  return fs.readFileSync(`/proc/${outer}/${file}`, 'utf8')
}

/** Mapped files do not count, because the kernel takes their pages back when it needs them. */
function memoryMb(pid: number): number {
  return Number(/RssAnon:\s*(\d+)/.exec(procOf(pid, 'status'))![1]) / 1000
}

/** A tick is a hundredth of a second. */
function cpuTicks(pid: number): number {
  const fields = procOf(pid, 'stat').split(') ')[1]!.split(' ')
  return Number(fields[11]) + Number(fields[12])
}

function loopbackBytes(): number {
  return Number(/lo:\s*(\d+)/.exec(fs.readFileSync('/proc/self/net/dev', 'utf8'))![1])
}
