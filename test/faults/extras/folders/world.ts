/** Real nodes in processes of their own, which the test reaches only through commands, their wires and signals. */
import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import type { Operators } from '../../../helpers/chain/operators.ts'
import { selfMadeHttps } from '../../../helpers/network/https.ts'
import { eventually } from '../../../helpers/processes.ts'
import type { Dice } from '../../../simulation/dice.ts'
import { Oracle } from './oracle.ts'
import { Person } from './person.ts'

/** `desk` is the home cell, `laptop` is a light node of it, and `friend` is another operator, who also hosts. */
export const DEVICES = ['desk', 'laptop', 'friend']
export const ROLES: Record<string, string> = { laptop: 'owner', friend: 'writer' }

export class World {
  readonly mesh: Operators
  readonly peerIds: Record<string, string> = {}
  readonly trace: string[] = []
  /** Every command that was started. */
  readonly commands = new Set<string>()
  /** These versions are checked in addition to a sample of each round. */
  readonly suspectVersions = new Set<string>()
  oracle = new Oracle()
  folder = ''
  /** Whether an action of this round can make the commands of another fail. */
  isDisturbed = true
  /** Whether the home cell has gone back to an earlier version of this folder. */
  wasRolledBack = false
  /** Whether an earlier version, or a removed folder, may have lost blocks for good. Its pins stay for 30 days. */
  hasLostBlocks = false
  readonly #pids = new Map<string, number>()
  readonly #starting = new Set<string>()
  readonly #locks = new KeyedLock()
  readonly #end = new AbortController()
  /** File links need a public port on `desk`. */
  #https: NodeJS.ProcessEnv = {}
  #names = 0

  constructor(mesh: Operators) {
    this.mesh = mesh
  }

  async found(): Promise<void> {
    await this.mesh.found(['desk', 'friend'], 1000, [], '--idle-epoch', '1h')
    await this.mesh.wire(['desk', 'friend'])
    this.#https = (await selfMadeHttps(this.path('site'))).env
    await Promise.all([this.start('desk'), this.start('friend')])
    await this.insist('desk', 'members')
    await this.mesh.join('laptop', 'desk', 'light')
    await this.mesh.wire(['laptop'])
    await this.start('laptop')
    for (const device of DEVICES) {
      this.peerIds[device] = (await this.insist(device, 'id')).peerId
      mkdirSync(this.directory(device))
    }
  }

  /** A lost answer takes the recovery key with it, so the person then begins again under another name. */
  async addFolder(): Promise<void> {
    const { name, recoveryKey } = await eventually('a new folder', async () => {
      for (const old of (await this.insist('desk', 'folder ls')).folders)
        await this.attempt('desk', `folder rm ${old.name} --yes`)
      return this.attempt('desk', ['folder', 'add', this.directory('desk'), '--name', this.newName('photos')])
    })
    writeFileSync(this.path('recovery.key'), recoveryKey)
    this.folder = name
    this.wasRolledBack = false
  }

  /** Makes every action that still runs fail at its next command. */
  end(): void {
    this.#end.abort()
  }

  path(...names: string[]): string {
    return this.mesh.stage.path(...names)
  }

  directory(device: string): string {
    return this.path(`${device}-files`)
  }

  newName(kind: string): string {
    return `${kind}-${++this.#names}`
  }

  note(line: string): void {
    this.trace.push(`${new Date().toISOString().slice(11, 23)} ${line}`)
  }

  /** Runs tasks with the same key one after another. The key of a node's process is the node's name. */
  alone<T>(key: string, task: () => Promise<T>): Promise<T> {
    return this.#locks.run(key, this.#end.signal, task)
  }

  async start(node: string, env: NodeJS.ProcessEnv = {}): Promise<void> {
    this.#end.signal.throwIfAborted()
    this.#starting.add(node)
    await this.mesh.runApart(node, { KAIROS_SIGNAL_SOURCE: undefined, ...(node === 'desk' && this.#https), ...env })
    this.#pids.set(node, this.mesh.pid(node))
    this.#starting.delete(node)
    this.note(`${node} runs ${JSON.stringify(env)}`)
  }

  async kill(node: string): Promise<void> {
    this.note(`${node} is killed`)
    this.#pids.delete(node)
    this.oracle.killed.add(node)
    await this.mesh.kill(node)
  }

  /** The node stands still during the change, so the test knows exactly which content the person saw and replaced. */
  edit(device: string, dice: Dice, change: (person: Person) => void): void {
    const person = new Person(this, device, dice.fork())
    if (this.#starting.has(device) || this.#end.signal.aborted) return
    const pid = this.#pids.get(device)
    if (pid === undefined) return change(person)
    process.kill(pid, 'SIGSTOP')
    try {
      while (!isStopped(pid)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1)
      change(person)
    } finally {
      process.kill(pid, 'SIGCONT')
    }
  }

  /**
   * Runs a command once. It may fail only in a disturbed round or as `expected` says, and never with an internal error.
   *
   * @returns the last document that it printed, or undefined if it failed
   */
  async attempt(node: string, command: string | string[], expected?: RegExp): Promise<any> {
    const { code, stdout } = await this.#run(node, command, expected)
    return code === 0 ? documentIn(stdout) : undefined
  }

  /** Repeats a command until it succeeds, or until `done` matches its refusal because an earlier try took effect. */
  insist(node: string, command: string | string[], done?: RegExp): Promise<any> {
    return eventually(`${String(command)} on ${node}`, async () => {
      const { code, stdout, stderr } = await this.#run(node, command, done)
      return code === 0 ? documentIn(stdout) : done?.test(stdout + stderr)
    })
  }

  /** Runs `backup` or `restore`, which do their work but fail if a pin is incomplete. */
  archive(node: string, command: string[]): Promise<unknown> {
    return this.insist(node, command, this.hasLostBlocks ? /lacks content/ : undefined)
  }

  async #run(node: string, command: string | string[], expected: RegExp | undefined) {
    this.#end.signal.throwIfAborted()
    const args = typeof command === 'string' ? command.split(' ') : command
    const [line, begunMs] = [args.join(' '), Date.now()]
    this.commands.add(line)
    // A drain moves all copies at the cell's pace before it can report the lost ones.
    const limit = args[0] === 'leave' && { timeoutMs: 360_000 }
    const ended = await this.mesh.stage.kairos(node, [...args, '--json'], { bin: undefined, ...limit })
    const said = ended.code === 0 ? '' : (ended.stderr + ended.stdout).replaceAll(/\s+/g, ' ')
    this.note(`${node}: ${line}: exit ${ended.code} after ${Date.now() - begunMs} ms ${said.slice(0, 800)}`)
    const isExcused = (this.isDisturbed || expected?.test(said)) && !said.includes('E_INTERNAL')
    assert.ok(ended.code === 0 || isExcused, `${line} failed on ${node}: ${said}`)
    return ended
  }
}

function documentIn(stdout: string): unknown {
  try {
    return JSON.parse(stdout)
  } catch {
    return JSON.parse(stdout.trim().split('\n').at(-1) || '{}')
  }
}

function isStopped(pid: number): boolean {
  return readdirSync(`/proc/${pid}/task`).every((thread) => {
    try {
      return /\) [TZ] /.test(readFileSync(`/proc/${pid}/task/${thread}/stat`, 'latin1'))
    } catch {
      // The thread has ended.
      return true
    }
  })
}
