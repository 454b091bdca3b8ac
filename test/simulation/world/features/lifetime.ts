/** Months pass, machines sleep through them, and things expire. The churn passes the limits of the program `aged`. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { NEW_OPERATOR } from '../joining.ts'
import { DAY_MS, Period } from '../period.ts'
import type { Feature, Node, Receipt } from '../types.ts'
import { canWrite, isFull, isRunning, type World } from '../world.ts'

/** A node trusts a step of its clock of up to a week. */
const STEP_DAYS = 6
const EPOCH_WAIT_S = 15
/** This passes the scaled limits on tokens, revisions and registers twice. */
const CHURN_ROUNDS = 17
const EMPTY_FILE = 'bafkqaaa'
/** These kinds of step neither fill a disk nor make tokens. */
const CALM_KINDS = new Set(['age', 'keys', 'members', 'operators'])

/** A pin or a key that expires. */
interface Draft {
  /** The command that lists it, and the word by which it is listed. */
  list: string
  word: string
  period: Period
  receipt: Receipt
}

export function createFeature(world: World): Feature {
  const { system } = world
  const drafts = new Set<Draft>()
  /** Since the last checks, these cells may have been advised to remove a pin whose content was lost. */
  const bereft = new Set()
  const churning = new Set()
  const canManage = (node: Node): boolean => isFull(node) && isRunning(node)

  /** The timer of an idle epoch does not follow the calendar, so a changed name asks for the epoch. */
  async function makeEpoch(): Promise<void> {
    const at = world.fullNodes().find(isRunning)
    if (at === undefined) return
    const readHeight = async () => (await world.get(at, 'chain/recovery'))?.height
    const before = await readHeight()
    if ((await world.ask(at, `name set ${world.numbered('day')} ${EMPTY_FILE} --timeout 5s`)).ok)
      await world.within(EPOCH_WAIT_S, async () => (await readHeight()) > before)
  }

  async function live(days: number): Promise<void> {
    for (let left = days; left > 0; left -= STEP_DAYS) {
      system.calendarMs += Math.min(left, STEP_DAYS) * DAY_MS
      await delay(1500)
      await makeEpoch()
    }
  }

  const switchOff = (nodes: Node[]) =>
    Promise.all(nodes.map((node) => world.stop(Object.assign(node, { isOff: true }))))

  async function switchOn(node: Node): Promise<void> {
    node.isOff = false
    if (node.state === 'member') await world.start(node)
  }

  async function sleep(nodes: Node[], days: number): Promise<void> {
    await switchOff(nodes)
    await live(days)
    await Promise.all(nodes.map(switchOn))
  }

  async function bootWrongly(node: Node, days: number, direction: string): Promise<void> {
    const errorMs = days * DAY_MS * (direction === 'ahead' ? 1 : -1)
    const { process } = node
    const wasServing = (await world.get(node, 'id')) !== undefined
    await world.stop(node)
    const hasStoredTime = wasServing && (await process!.end).code === 0
    node.machine.clockErrorMs += errorMs
    world.clockLeapsMs += Math.abs(errorMs)
    await switchOn(node)
    const findings = (await world.get(node, 'doctor'))?.findings
    // After other leaps, the wrong date may be close to one that this node or a peer trusts.
    const isOnlyLeap = node.machine.clockErrorMs === errorMs && world.clockLeapsMs === Math.abs(errorMs)
    const mustNotice = hasStoredTime && isOnlyLeap && system.calendarMs < (days - 1) * DAY_MS
    if (!mustNotice || node.isDamaged || world.happened.has('disk') || node.cell.isRecovered) return
    if (findings?.every(({ message }) => !message.includes('the clock is unconfirmed')))
      world.report('doctor overlooks a wrong date', `${node.id} is ${days} days ${direction}`)
  }

  async function keepDraft(node: Node, noun: string, days: number): Promise<void> {
    const [name, period] = [world.numbered('draft'), new Period(world, days * DAY_MS)]
    const command = noun === 'key' ? `kv set ${name}. yes --for` : 'add - --pin --for'
    const { ok, stdout } = await world.type(node, `${command} ${days}d --timeout 20s`, { input: name })
    if (!ok) return
    const [list, word] = noun === 'key' ? ['kv ls draft-', `${name}.`] : ['pin ls', /baf\w+/.exec(stdout)![0]]
    drafts.add({ list, word, period, receipt: await world.acknowledge(node) })
  }

  async function checkDraft({ list, word, period, receipt }: Draft): Promise<void> {
    const [at] = world.fullNodes(receipt.cell)
    const isListed = async () => (await world.insist(at, list)).stdout.includes(word)
    if (period.isOver)
      await world.expectWithin(
        150,
        'a pin or key does not expire',
        async () => (await isListed()) && `${at.id} has ${word}`,
      )
    else if (!(await isListed()) && period.isRunning) world.reportLost(receipt, `${word} has ended early at ${at.id}`)
    period.confirm()
  }

  /** @returns commands that make one thing, and delete or replace one */
  function churnOnce(things: string): string[] {
    const name = world.numbered('thing')
    const file = join(system.root, name)
    writeFileSync(file, JSON.stringify({ type: 'object', title: name }))
    return {
      revisions: [`kv set newest ${name}`],
      schemas: [`schema add order ${file}`],
      tokens: [`token create ${name} --allow kv.read --for 365d`, `token revoke ${name}`],
      registers: [`reg set plans/${name} north`, `reg rm plans/${name}`],
      spaces: [`space create ${name}`, `space rm ${name}`],
    }[things]!
  }

  /** It stops at a refusal. A limit that was not reached in the first round must not be reached by what is deleted. */
  async function churn(node: Node, things: string): Promise<void> {
    if (things === 'registers') await world.type(node, 'space create plans --timeout 10s')
    for (let round = 0; round < CHURN_ROUNDS; round++)
      for (const command of churnOnce(things)) {
        const { ok, stderr } = await world.ask(node, `${command} --timeout 10s`)
        if (ok) continue
        const isUndisturbed = world.happened.isSubsetOf(CALM_KINDS) && world.members().every(isRunning)
        if (round > 0 && isUndisturbed && /E_\w*(LIMIT|FULL)/.test(stderr))
          world.report('deleted things use up a limit', `${command}: ${stderr}`)
        return
      }
  }

  return {
    work: { age: 2 },
    actions: {
      '{1..120} days pass': { kind: 'age', weight: 2, run: live },
      '{node} sleeps for {10..120} days': { kind: 'age', allows: isRunning, run: (node, days) => sleep([node], days) },
      'the cell of {node} sleeps for {10..120} days': {
        kind: 'age',
        needs: [NEW_OPERATOR],
        allows: () => world.liveCells().length > 1,
        run: ({ cell }, days) => sleep(world.members(cell), days),
      },
      'all are off for {8..800} days, and {node} returns first': {
        kind: 'age',
        async run(days, node) {
          await switchOff(world.members())
          system.calendarMs += days * DAY_MS
          await switchOn(node)
        },
      },
      '{node} boots with a date {30..9000} days {ahead|back}': { kind: 'clock', allows: isRunning, run: bootWrongly },
      '{node} keeps a {pin|key} for {1..60} days': { kind: 'age', weight: 3, allows: canWrite, run: keepDraft },
      '{node} churns through {revisions|schemas|tokens|registers|spaces}': {
        kind: 'age',
        allows: (node) => canManage(node) && !churning.has(node.cell),
        run(node, things) {
          churning.add(node.cell)
          return churn(node, things).finally(() => churning.delete(node.cell))
        },
      },
    },
    onLoss: ({ cell }) => bereft.add(cell),
    async check() {
      for (const draft of drafts) {
        const { list, receipt } = draft
        if (!world.ledger.owes(receipt) || (list === 'pin ls' && bereft.has(receipt.cell))) drafts.delete(draft)
        else await checkDraft(draft)
      }
      bereft.clear()
    },
  }
}
