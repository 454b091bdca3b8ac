import { execFile, execFileSync, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { appendFileSync, closeSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { orUndefined } from '../../../protocols/shared/errors.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import { BIN, cleanEnv } from '../../helpers/kairos.ts'
import { heldAgainst, median, type Bench, type Figure, type Peer, type Report } from '../figure.ts'
import { writeTree } from './library-tree.ts'

const ROUNDS = Number(process.env['BENCH_ROUNDS'] ?? 5)
const LARGE_MIB = Number(process.env['BENCH_MIB'] ?? 1024)
const LARGE_FILES = 4
const SAMPLE_MS = 20
/** The commands that are held against restic. */
const COMPARED = ['add again', 'diff', 'get --update']

export const benchVersions: Bench = (peers) => measureVersions(peers, 20_000)
export const benchBigVersions: Bench = (peers) => measureVersions(peers, 200_000)

interface Run {
  seconds: number
  peakMb: number
  stdout: string
}

/** Changes one file of a tree in each round, and has both programs store it, compare the versions and update a copy. */
async function measureVersions(peers: ReadonlySet<Peer>, usualFiles: number): Promise<Report> {
  const files = Number(process.env['BENCH_FILES'] ?? usualFiles)
  const cell = await RealCell.of(1, { apart: true })
  try {
    const at = (name: string): string => cell.stage.path(name)
    const [tree, runs] = [at('tree'), new Map<string, Run[]>()]
    const bytes = writeTree(tree, files, 0) + LARGE_MIB * 2 ** 20
    for (let number = 0; number < LARGE_FILES; number++)
      writeFileSync(join(tree, `large-${number}`), randomBytes((LARGE_MIB / LARGE_FILES) * 2 ** 20))
    const env = cleanEnv({ XDG_STATE_HOME: at('state'), XDG_CACHE_HOME: at('cache'), RESTIC_PASSWORD: 'bench' })
    const timed = async (name: string, command: string[]): Promise<string> => {
      const run = await time(command, env, at('output'))
      runs.getOrInsert(name, []).push(run)
      return run.stdout
    }
    const kairos = (task: string, ...args: string[]) =>
      timed(`Kairos: ${task}`, [process.execPath, BIN, '--path', at('a'), ...args])
    const restic = (task: string, ...args: string[]) =>
      timed(`restic: ${task}`, ['restic', '-r', at('restic'), ...args])
    const add = async (task: string): Promise<string> =>
      /(\S+) tree\n$/.exec(await kairos(task, 'add', '-r', tree))![1]!
    const backup = async (task: string): Promise<string> =>
      /snapshot (\w+) saved/.exec(await restic(task, 'backup', tree))![1]!
    const restore = (task: string, id: string) =>
      restic(task, 'restore', `${id}:${tree}`, '--target', at('theirs'), '--overwrite', 'if-changed', '--delete')
    let cid = await add('first add')
    await kairos('first get', 'get', cid, '-o', at('ours'))
    await kairos('pin', 'pin', 'add', cid, '--wait')
    let snapshot = peers.has('restic') ? await restic('init', 'init').then(() => backup('first add')) : undefined
    if (snapshot !== undefined) await restore('first get', snapshot)
    const edited = execFileSync('find', [tree, '-name', 'package.json'], { encoding: 'utf8' }).trim().split('\n').sort()
    for (let round = 0; round < ROUNDS; round++) {
      appendFileSync(edited[(97 * round) % edited.length]!, `${round}\n`)
      await promisify(execFile)('sync', ['-f', tree])
      await kairos('diff with the directory', 'diff', cid, tree)
      const [lastCid, lastSnapshot] = [cid, snapshot]
      cid = await add('add again')
      if (lastSnapshot !== undefined) snapshot = await backup('add again')
      if (!/^changed .*package\.json.*\n$/.test(await kairos('diff', 'diff', lastCid, cid)))
        throw new Error('diff is wrong')
      if (lastSnapshot !== undefined) await restic('diff', 'diff', lastSnapshot, snapshot!)
      await kairos('get --update', 'get', cid, '-o', at('ours'), '--update')
      if (snapshot !== undefined) await restore('get --update', snapshot)
      await kairos('ls -r', 'ls', '-r', cid)
      if (snapshot !== undefined) await restic('ls -r', 'ls', '-l', snapshot)
    }
    await promisify(execFile)('diff', ['-rq', tree, at('ours')])
    if ((await kairos('hash', 'add', '-rQn', tree)).trim() !== cid) throw new Error('a fresh reading has another CID')
    const figuresOf = (who: string, task: string): Figure[] => {
      const all = runs.get(`${who}: ${task}`)
      const name = `${who}: ${task}, ${files} files`
      if (all === undefined) return []
      return [
        { name, value: median(all, ({ seconds }) => seconds), unit: 's' },
        { name: `${name}, peak memory`, value: median(all, ({ peakMb }) => peakMb), unit: 'MB' },
      ]
    }
    const figures = ['first add', 'first get', ...COMPARED, 'diff with the directory', 'ls -r'].flatMap((task) => {
      const [[ours, memory], theirs] = [figuresOf('Kairos', task), figuresOf('restic', task)]
      return [COMPARED.includes(task) ? heldAgainst(ours!, theirs[0], '≤', 0.5) : ours!, memory!, ...theirs]
    })
    const version = snapshot && execFileSync('restic', ['version'], { encoding: 'utf8' }).split(' ')[1]
    const peer = version === undefined ? 'restic was not measured' : `restic has version ${version}`
    return {
      figures,
      remarks: [
        `The tree has ${Math.round(bytes / 1e6)} MB, and the times are medians of ${ROUNDS} rounds in turn. ${peer}.`,
      ],
    }
  } finally {
    await cell.close()
  }
}

/** The output goes to a file, so that this process takes no time from the command. */
async function time([program = '', ...args]: string[], env: NodeJS.ProcessEnv, output: string): Promise<Run> {
  const [out, err] = [openSync(output, 'w'), openSync(`${output}.err`, 'w')]
  const began = performance.now()
  const child = spawn(program, args, { env, stdio: ['ignore', out, err] })
  let peakMb = 0
  const sample = setInterval(() => {
    const status = orUndefined(() => readFileSync(`/proc/${child.pid}/status`, 'utf8')) ?? ''
    peakMb = Math.max(peakMb, Math.round(Number(/VmHWM:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1000))
  }, SAMPLE_MS)
  const [code] = await once(child, 'exit').finally(() => clearInterval(sample))
  const seconds = (performance.now() - began) / 1000
  for (const fd of [out, err]) closeSync(fd)
  if (code !== 0) throw new Error(`${args.join(' ')} failed: ${readFileSync(`${output}.err`, 'utf8').slice(-500)}`)
  return { seconds, peakMb, stdout: readFileSync(output, 'utf8') }
}
