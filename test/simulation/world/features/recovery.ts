/** Machines are lost, and operators back up, restore and recover their cells. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { SimulatedProcess } from '../../system/index.ts'
import { canInherit, findValidators, hasHeir, isStandingBy } from '../joining.ts'
import { isLast } from '../orders.ts'
import { watchRecovery } from '../recovery-checks.ts'
import type { Answer, Backup, Cell, Feature, Node, Order } from '../types.ts'
import { explain, isFull, isRunning, listActions, type World } from '../world.ts'

const BACKUP = '{node} makes a backup'
const REFUSED = 4
/** Once the faults have ended, no node needs more commands that change something, apart from votes for other cells. */
const MAX_COMMANDS = 5

export function createFeature(world: World): Feature {
  /** The generation of each cell at the last checks. */
  const generations = new Map<Cell, number>()
  /** The lines that operators have sent each other since the last checks. */
  const lines = new Map<Cell, string>()
  /** The highest generation of each cell that another operator has accepted, and what each node first saw on the chain. */
  const [accepted, firstSeen] = [new Map<string, number>(), new Map<string, number>()]
  /** The cells that have had a leader since the faults ended. */
  const working = new Set<Cell>()
  const impatient = new Set<Node>()
  /** The commands on each node since the faults ended; undefined while they last. */
  let commands: Map<Node, number> | undefined

  /** The full nodes whose keys are on no machine that will run again. */
  const findLost = (cell?: Cell): Node[] =>
    world.nodes.filter(
      (one) =>
        isFull(one) &&
        /lost|retired/.test(one.state) &&
        (cell ?? one.cell) === one.cell &&
        !world.members().some(({ peerId }) => peerId === one.peerId),
    )
  const findVoters = (cell: Cell): Node[] => world.members(cell).filter(({ kind }) => kind === 'voter')

  async function typeRecover(node: Node, flags: string[]): Promise<Answer> {
    const onSpawn = (process) => impatient.has(node) && void interruptTrial(node, process)
    const answer = await world.type(node, ['recover', ...flags, '--yes'], { onSpawn })
    const { doneKinds: done = [], advice = [], line, introduction } = answer.json
    const actions = listActions(answer)
    // Only a node that cannot continue the cell by itself is told of a backup and of no other way.
    const lastResorts = actions.filter((one) => one.if === 'last' && one.on === 'here').map(({ args }) => args[0])
    node.lacksState = String(lastResorts) === '--backup'
    if (actions.some(({ args }) => args[0] === '--lost' && args.includes(node.cell.name)))
      world.report('recover calls its own cell absent', `${node.id} was told: ${explain(answer)}`)
    const isTurnedBack = done.some((kind) => ['generation', 'restore', 'new-key'].includes(kind))
    if (answer.code === null || isTurnedBack) node.cell.isRecovered = true
    if (done.includes('rejoin') && node.cell.isRecovered) world.ledger.yieldHistory(node)
    if ((await world.start(node)) && isTurnedBack) await world.type(node, 'share confirm')
    if (flags.includes('--new-key')) await noteNewKey(node)
    if (commands === undefined) return answer
    if (done.length > 0 && commands.set(node, (commands.get(node) ?? 0) + 1).get(node)! > MAX_COMMANDS)
      world.report('a recovery takes too many commands', `${node.id} has needed more than ${MAX_COMMANDS}`)
    if (done.includes('generation') && working.size === working.add(node.cell).size)
      world.report('a cell that has worked needs a new generation', `${node.id} has started it`)
    const isFinished = answer.ok && flags.length + done.length + advice.length === 0 && !line && !introduction
    if (isFinished && isFull(node) && !(await world.within(20, () => world.get(node, 'members'))))
      world.report('recover reports success in a cell that does not work', node.id)
    return answer
  }

  /** The vote follows the admission within milliseconds, so a kill at a counted call would rarely meet that moment. */
  async function interruptTrial(node: Node, process: SimulatedProcess): Promise<void> {
    let hasEnded = false
    void process.end.then(() => (hasEnded = true))
    const other = world.fullNodes(node.cell).find((one) => one !== node) ?? node
    const isOnTrial = () => existsSync(join(node.path, 'cell.trial'))
    const letsItVote = (cell) => cell?.generation > 0 && cell.voters.includes(node.peerId)
    const isDue = async () => hasEnded || (isOnTrial() && letsItVote(await world.get(other, 'cell')))
    while (!(await isDue())) await delay(10)
    if (!hasEnded && impatient.delete(node)) process.kill('SIGKILL')
  }

  async function noteNewKey(node: Node): Promise<void> {
    // Its backups keep the former key.
    for (const backup of node.cell.backups) if (backup.of === node) backup.of = { ...node }
    node.peerId = (await world.get(node, 'id'))?.peerId ?? node.peerId
  }

  /** Carries the line of one node to another, and the answering line back. */
  async function introduce(from: Node, to: Node): Promise<Answer> {
    const printed = await world.type(from, 'recover --line')
    if (!printed.ok) return printed
    const answer = await recover(to, '--accept', printed.json.introduction)
    return answer.json.introduction ? recover(from, '--accept', answer.json.introduction) : answer
  }

  /** The operator takes the usual choice between two histories, and brings an export in before giving it up. */
  function choosesRecovery({ action, complaint, places, holds }: Order): boolean {
    if (action.args[0] === '--backup') return holds && complaint.node.cell.backups.length > 0
    if (action.if !== 'chosen') return holds
    const first = complaint.actions.find((one) => one.verb === 'recover' && one.if === 'chosen')!
    return places.length > 0 && isDeepStrictEqual(first, action) && /^--(keep|import|discard)$/.test(action.args[0])
  }

  async function followRecovery({ action, places, sources, complaint }: Order): Promise<Answer | undefined> {
    const answers: Answer[] = []
    for (const node of places) {
      const flags = action.args.map((word) => (word === 'NAME' ? node.peerId : word))
      const judge = await watchRecovery(world, node, complaint)
      if (action.args[0] === '--accept' && !action.from) await noteAcceptedWords(action.args[1])
      if (action.args[0] === '--backup')
        answers.push(await restore(node, node.cell.backups.at(-1)!, 'recover --backup'))
      else answers.push(await (action.from ? introduce(sources[0], node) : recover(node, ...flags)))
      if (answers.at(-1)!.node === node) await judge(answers.at(-1)!)
    }
    return answers.find(({ ok }) => !ok) ?? answers.at(-1)
  }

  /** An operator who types the words of another cell accepts the generation that this cell asks for. */
  async function noteAcceptedWords(words: string): Promise<void> {
    for (const node of world.fullNodes().filter(isRunning)) {
      const facts = await world.get(node, 'recovery')
      const asked = (facts?.words === words && facts.chain.unaccepted?.generation) || 0
      accepted.set(node.cell.name, Math.max(accepted.get(node.cell.name) ?? 0, asked))
    }
  }

  /** No generation speaks for its cell at another operator before a vote. */
  async function checkVotes(): Promise<void> {
    if (world.cells.length < 2) return
    const isCalm = !world.cells.some(({ isRecovered }) => isRecovered)
    for (const node of world.fullNodes()) {
      if (isCalm && world.cells.every((one) => one === node.cell || firstSeen.has(`${node.cell.name} ${one.name}`)))
        continue
      const { operators = [] } = (await world.get(node, 'recovery'))?.chain ?? {}
      if (!operators.some(({ cell }) => cell === node.cell.name)) continue
      for (const { cell, generation } of operators.filter((one) => one.cell !== node.cell.name)) {
        const key = `${node.cell.name} ${cell}`
        // A cell that has joined later finds the generations from before its time.
        if (!firstSeen.has(key)) firstSeen.set(key, generation)
        if (generation > Math.max(firstSeen.get(key)!, accepted.get(cell) ?? 0))
          world.report('a generation speaks before the vote', `${node.id} has generation ${generation} of ${cell}`)
      }
    }
  }

  /** Types `recover`, and carries the line that it prints to the other operators. */
  async function recover(node: Node, ...flags: string[]): Promise<Answer> {
    return carryLine(node, await typeRecover(node, flags))
  }

  /** @returns the answer of the last command on this node, which may be a later one */
  async function carryLine(node: Node, answer: Answer): Promise<Answer> {
    if (typeof answer.json.line !== 'string') return answer
    lines.set(node.cell, answer.json.line)
    const accept = async (other: Node) => {
      const current = [...lines].filter(([cell]) => !cell.isGone).map(([, line]) => line)
      for (const [{ name }, line] of lines)
        accepted.set(name, Math.max(accepted.get(name) ?? 0, Number(/generation=(\d+)/.exec(line)?.[1] ?? 0)))
      // An operator whose status shows the words of the only request needs no line.
      const { words } = answer.json
      const waiting = words && current.length === 1 ? (await world.get(other, 'status'))?.waiting : undefined
      const isShown = other.cell !== node.cell && waiting?.some(({ message }) => message.endsWith(words))
      const command = ['recover', '--accept', ...(isShown ? [words] : current), '--yes']
      const first = await world.type(other, command)
      const displace = listActions(first)
        .find(({ args }) => args.includes('--displace'))
        ?.args.slice(2)
      const last = displace ? await world.type(other, [...command, ...displace]) : first
      await world.start(other)
      return last
    }
    const others: Node[] = []
    for (const cell of world.liveCells()) {
      const validators = await findValidators(world, cell)
      others.push(
        ...(validators.length > 0 || cell === node.cell
          ? validators
          : world.fullNodes(cell).filter(isRunning).slice(0, 1)),
      )
    }
    const asked = others.filter((one) => one !== node)
    const answers = await Promise.all(asked.map(accept))
    if (answers.flatMap(listActions).some(({ args, names }) => args[0] === '--new-key' && names?.[0] === node.peerId)) {
      lines.delete(node.cell)
      return isLast(world, node) ? recover(node, '--new-key') : answer
    }
    for (const { json } of answers) if (json.introduction) await typeRecover(node, ['--accept', json.introduction])
    // An operator who has had an accident too answers with a line of their own.
    const replies = asked.flatMap(({ cell }, at) =>
      cell !== node.cell && answers[at].json.line ? [[cell, answers[at].json.line]] : [],
    )
    for (const [cell, line] of replies) lines.set(cell, line)
    return replies.length > 0 ? accept(node) : answer
  }

  async function restore(node: Node, backup: Backup, command: string, onSpawn?): Promise<Answer> {
    node.cell.isRecovered = node.cell.hadAccident = true
    node.lacksState = false
    const answer = await world[command === 'restore' ? 'typeOffline' : 'type'](
      node,
      `${command} ${backup.file} --yes`,
      { onSpawn },
    )
    if (answer.ok || answer.code === null) world.ledger.restore(backup, node)
    return answer
  }

  /** The machine becomes a member only when a restore has succeeded on it. */
  async function restoreOnSpare(id: string, cell: Cell, command: string, killedAtCall?: number): Promise<Answer> {
    const backup = cell.backups.at(-1)!
    const spare = world.addNode(id, cell, 'voter')
    let answer = await restore(spare, backup, command, (process) => killedAtCall && process.killAtCall(killedAtCall))
    if (answer.code === null) answer = await restore(spare, backup, 'restore')
    if (answer.ok) Object.assign(spare, { state: 'member', peerId: backup.of.peerId, names: [...backup.of.names] })
    if (answer.ok && (await world.start(spare))) await world.type(spare, 'share confirm')
    return answer
  }

  /** A lost sleeper raises no alert, so only its operator can tell the cell. @returns the flags for `recover` */
  async function nameLostMembers(node: Node): Promise<string[]> {
    const { members = [] } = (await world.get(node, 'members?stale=true')) ?? {}
    // A node with a new key has the name of its former one.
    const others = members.filter(({ isSelf }) => !isSelf).map(({ name }) => name)
    const lost = others.filter((name) => findLost(node.cell).some((one) => [...one.names, one.peerId].includes(name)))
    return lost.length > 0 ? ['--lost', ...lost] : []
  }

  /** Each cell must be able to invite nodes, and the first cell operators. */
  async function checkRights(cell: Cell): Promise<void> {
    const wanted = cell === world.cells[0] ? ['issue', 'found'] : ['issue']
    await world.expectWithin(90, 'a cell has lost a right', async () => {
      const ids = await Promise.all(world.fullNodes(cell).map((node) => world.get(node, 'id')))
      const missing = wanted.find((right) => !ids.some((id) => id?.rights.includes(right)))
      return missing && `no member of ${cell.name} has the right ${missing}`
    })
  }

  return {
    work: { backups: 2, recover: 2 },
    faults: { loss: 7 },
    actions: {
      '{node} is lost with its disk': {
        kind: 'loss',
        needs: [BACKUP],
        allows: (node) =>
          !isFull(node) || hasHeir(world, node) || node.cell.backups.length > 0 || node.replaces?.state === 'member',
        async run(node) {
          const lost = world.lose(node)
          // A successor that was not promoted is no reason for a recovery.
          if (isFull(node) && !(await isStandingBy(world, node))) node.cell.hadAccident = true
          await lost
        },
      },
      'all voters around {node} are lost': {
        kind: 'loss',
        needs: [BACKUP],
        weight: 0.5,
        allows: ({ cell }) =>
          findVoters(cell).length > 0 &&
          (cell.backups.length > 0 || world.fullNodes(cell).some((one) => one.kind === 'sleeper' && canInherit(one))),
        run({ cell }) {
          cell.hadAccident = true
          return Promise.all(findVoters(cell).map((node) => world.lose(node)))
        },
      },
      '{node} makes a backup': {
        kind: 'backups',
        allows: (node) => isFull(node) && isRunning(node),
        async run(node) {
          const file = join(world.system.root, world.numbered('backup'))
          const backup = { file, of: node, receipts: world.ledger.visibleAt(node) }
          if ((await world.type(node, `backup -o ${file} --timeout 60s`)).ok) node.cell.backups.push(backup)
        },
      },
      '{node} is taken back to its backup': {
        lastsMs: 1500,
        kind: 'backups',
        needs: [BACKUP],
        allows: (node) =>
          node.cell.backups.at(-1)?.of.peerId === node.peerId && !node.isBusy && !node.isOff && !node.mayBeOut,
        run: (node) =>
          world.occupy([node], async () => {
            await world.stop(node)
            await restore(node, node.cell.backups.at(-1)!, 'restore')
            if (await world.start(node)) await world.type(node, 'share confirm')
          }),
      },
      'the voters around {node} are lost, and a restore on {new} is killed at call {1..600} and repeated': {
        lastsMs: 1500,
        kind: 'backups',
        needs: [BACKUP, BACKUP],
        allows: ({ cell }) =>
          cell.backups.at(-1)?.of.kind === 'voter' &&
          !world.nodes.some((one) => one.cell === cell && (one.isBusy || one.state === 'joining')),
        async run({ cell }, id, call) {
          const lost = world
            .fullNodes(cell)
            .filter(({ kind, peerId }) => kind === 'voter' || peerId === cell.backups.at(-1).of.peerId)
          await Promise.all([...lost.map((node) => world.lose(node)), restoreOnSpare(id, cell, 'restore', call)])
        },
      },
      'the only full node {node} is stolen, and its backup is restored on {new}': {
        lastsMs: 15_000,
        kind: 'theft',
        needs: [BACKUP],
        allows: (node) =>
          node.cell.backups.at(-1)?.of === node &&
          world.nodes.every((one) => one === node || one.cell !== node.cell || !isFull(one)) &&
          !node.isBusy,
        async run(stolen, id) {
          await world.retire(Object.assign(stolen, { isStolen: true }))
          world.noteLoss(stolen)
          const answer = await restoreOnSpare(id, stolen.cell, `recover --stolen ${stolen.peerId} --backup`)
          if (answer.node.state === 'member') await noteNewKey(answer.node)
          // The backup has the stolen key, and the operator does not use it again.
          stolen.cell.backups.length = 0
          if (!answer.ok || answer.node.peerId === stolen.peerId)
            world.report('a stolen only node gets no new key', explain(answer))
        },
      },
      '{node} will be interrupted if it votes before its trial has ended': {
        kind: 'recover',
        onlyInStories: 'it matters only to a node that rejoins',
        run: (node) => impatient.add(node),
      },
      '{node} recovers its cell': {
        lastsMs: 50_000,
        kind: 'loss',
        needs: ['{new} joins {node} as a sleeper', 'all voters around {node} are lost'],
        weight: 2,
        allows: (node) => isFull(node) && !node.isBusy && node.cell.hadAccident && findLost(node.cell).length > 0,
        run: (node) =>
          world.occupy([node], async () => {
            node.isOff = false
            await world.start(node)
            const flags = await nameLostMembers(node)
            // The command refuses while the connection to a lost machine has not timed out.
            await world.within(60, async () => (await recover(node, ...flags)).code !== REFUSED)
          }),
      },
      '{node} runs recover, which is killed at call {1..3000}': {
        lastsMs: 5000,
        kind: 'recover',
        allows: (node) => isFull(node) && !node.isBusy && !node.isOff,
        run: (node, call) =>
          world.occupy([node], async () => {
            const lost = findLost(node.cell)
              .filter(({ state, peerId }) => state === 'lost' && peerId)
              .map(({ peerId }) => peerId)
            node.cell.isRecovered ||= lost.length > 0
            const flags = lost.length > 0 ? ['--lost', ...lost] : []
            await world.type(node, ['recover', ...flags, '--yes'], { onSpawn: (process) => process.killAtCall(call) })
            await world.start(node)
          }),
      },
    },
    remedies: {
      recover: { applies: choosesRecovery, follow: followRecovery },
      'chain follow': {
        async follow({ complaint: { node }, sources: [source] }) {
          const status = await world.get(source, 'chain/recovery')
          return status && world.type(node, `chain follow ${status.checkpoint}`)
        },
      },
    },
    /** A cell without a full node has nobody who could print advice, so its operator follows the manual. */
    async endFaults() {
      commands = new Map()
      // A damaged store may show only at the next start.
      for (const node of world.fullNodes().filter(({ cell }) => !world.fullNodes(cell).some((one) => one.isDamaged))) {
        const { role, hasQuorum } = (await world.get(node, 'cell')) ?? {}
        if (role === 'leader' && hasQuorum) working.add(node.cell)
      }
      for (const cell of world.cells.filter((one) => !one.isGone && world.fullNodes(one).length === 0)) {
        if (cell.backups.length === 0) {
          cell.isGone = true
          for (const node of world.members(cell)) await world.lose(node)
          continue
        }
        const answer = await restoreOnSpare(world.numbered('spare'), cell, 'recover --backup')
        if (!answer.ok) world.report('a backup cannot be restored', explain(answer))
      }
    },
    afterStep: checkVotes,
    checkDuringFaults: checkVotes,
    async check() {
      commands = undefined
      await checkVotes()
      for (const cell of world.liveCells()) {
        const { generation } = (await world.insist(world.fullNodes(cell)[0], 'cell status')).json
        if (generation !== (generations.get(cell) ?? 0) && !cell.hadAccident)
          world.report(
            'a cell needs a new generation without an accident',
            `${cell.name} is in generation ${generation}`,
          )
        generations.set(cell, generation)
        await checkRights(cell)
      }
      lines.clear()
      working.clear()
      for (const node of world.nodes) node.lacksState = false
    },
  }
}
