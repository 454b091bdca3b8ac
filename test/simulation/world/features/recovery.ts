/** Machines are lost, and operators back up, restore and recover their cells. */
import { join } from 'node:path'
import { Failure } from '../failure.ts'
import { canInherit, findValidators, hasHeir, isStandingBy } from '../joining.ts'
import type { Answer, Backup, Cell, Complaint, Feature, Node } from '../types.ts'
import { explain, isFull, isRunning, type World } from '../world.ts'

const BACKUP = '{node} makes a backup'
const REFUSED = 4
/** Once the faults have ended, no node needs more commands that change something, apart from votes for other cells. */
const MAX_COMMANDS = 5
const TOLD_REVOKED = /key of this node is revoked.*--new-key/
const TOLD_ABSENT = /No node of (.*?) is connected/
const TOLD_TO_CARRY = /Have the line below accepted on (.*?)\. If that node/

export function createFeature(world: World): Feature {
  /** The generation of each cell at the last checks. */
  const generations = new Map<Cell, number>()
  /** The lines that operators have sent each other since the last checks. */
  const lines = new Map<Cell, string>()
  /** The cells that have lost a member without a hand-over since the last checks. */
  const bereft = new Set<Cell>()
  /** The highest generation of each cell that another operator has accepted, and what each node first saw on the chain. */
  const [accepted, firstSeen] = [new Map<string, number>(), new Map<string, number>()]
  /** The members whose last `recover` said that they have no copy of their cell's state. */
  const stateless = new Set<Node>()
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
  const findWords = (text: string, words: string[]) => [...new Set(words).intersection(new Set(text.match(/[\w-]+/g)))]
  const findLostNames = ({ node, text }: Complaint, cell = node.cell): string[] =>
    findWords(
      text,
      findLost(cell).flatMap(({ names, peerId }) => [...names, peerId]),
    )
  const findGoneCells = ({ text }: Complaint): string[] =>
    findWords(
      text,
      world.cells.filter(({ isGone }) => isGone).map(({ name }) => name),
    )

  async function typeRecover(node: Node, flags: string[]): Promise<Answer> {
    const answer = await world.type(node, ['recover', ...flags, '--yes'])
    const { done = [], advice = [], line, introduction } = answer.json
    stateless[explain(answer).includes('has no copy of its cell’s state') ? 'add' : 'delete'](node)
    if (findWords(TOLD_ABSENT.exec(explain(answer))?.[1] ?? '', [node.cell.name]).length > 0)
      world.report('recover calls its own cell absent', `${node.id} was told: ${explain(answer)}`)
    if (answer.code === null || /generation/.test(String(done))) node.cell.isRecovered = true
    if (/state.* aside/.test(String(done)) && node.cell.isRecovered) world.ledger.yieldHistory(node)
    await world.start(node)
    if (flags.includes('--new-key')) {
      // Its backups keep the former key.
      for (const backup of node.cell.backups) if (backup.of === node) backup.of = { ...node }
      node.peerId = (await world.get(node, 'id'))?.peerId ?? node.peerId
    }
    if (commands === undefined) return answer
    if (done.length > 0 && commands.set(node, (commands.get(node) ?? 0) + 1).get(node)! > MAX_COMMANDS)
      world.report('a recovery takes too many commands', `${node.id} has needed more than ${MAX_COMMANDS}`)
    const isFinished = answer.ok && flags.length + done.length + advice.length === 0 && !line && !introduction
    if (isFinished && isFull(node) && !(await world.within(20, () => world.get(node, 'members'))))
      world.report('recover reports success in a cell that does not work', node.id)
    return answer
  }

  /** Carries the line of one node to another, and the answering line back. */
  async function introduce(from: Node, to: Node): Promise<Answer> {
    const printed = await world.type(from, 'recover --line')
    if (!printed.ok) return printed
    const answer = await recover(to, '--accept', printed.json.introduction)
    if (/no line revives/.test(explain(answer)) && !(await findLeader(from.cell, from)))
      return recover(from, '--new-key')
    if (TOLD_REVOKED.test(explain(answer)) && !to.mayBeOut && world.fullNodes(to.cell).length === 1)
      return recover(to, '--new-key')
    if (!answer.json.introduction) return answer
    const reply = await recover(from, '--accept', answer.json.introduction)
    return /no line revives/.test(explain(reply)) && !(await findLeader(to.cell, to)) ? recover(to, '--new-key') : reply
  }

  async function findLeader(cell: Cell, apartFrom?: Node): Promise<Node | undefined> {
    for (const other of world.fullNodes(cell))
      if (other !== apartFrom && (await world.get(other, 'cell'))?.role === 'leader') return other
    return undefined
  }

  const findNamed = (text: string, pattern: RegExp): Node[] =>
    world
      .members()
      .filter(({ names, peerId }) => findWords(pattern.exec(text)?.[1] ?? '', [...names, peerId]).length > 0)

  /** The full nodes of other operators get their line from `recover`. */
  const findRefuser = ({ node, text }: Complaint): Node | undefined =>
    findNamed(text, TOLD_TO_CARRY).find((one) => one !== node && (one.cell === node.cell || !isFull(one)))

  /** The operator keeps the history that the other operators know, or else the latest, and all other members yield. */
  async function chooseHistory({ node }: Complaint): Promise<void> {
    const views = await Promise.all(
      world.fullNodes(node.cell).map(async (one) => ({ one, ...(await world.get(one, 'recovery')) })),
    )
    const rank = ({ cell, chain }): number => 2 * cell.generation + Number(chain.unaccepted === null)
    const kept = views
      .filter(({ cell }) => cell?.leader)
      .sort((a, b) => rank(a) - rank(b))
      .at(-1)
    for (const { one, cell } of views)
      if (cell?.rivals.some(({ peerId }) => peerId === kept?.one.peerId)) await recover(one, '--keep', kept.one.peerId)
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
      const command = ['recover', '--accept', ...current, '--yes']
      const first = await world.type(other, command)
      const displace = /--displace( \w+)+/.exec(explain(first))?.[0].split(' ')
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
    if (answers.some((one) => explain(one).includes(`${node.peerId} is revoked`))) {
      lines.delete(node.cell)
      return (await findLeader(node.cell, node)) ? answer : recover(node, '--new-key')
    }
    for (const { json } of answers) if (json.introduction) await typeRecover(node, ['--accept', json.introduction])
    // An operator who has had an accident too answers with a line of their own.
    const replies = asked.flatMap(({ cell }, at) =>
      cell !== node.cell && answers[at].json.line ? [[cell, answers[at].json.line]] : [],
    )
    for (const [cell, line] of replies) lines.set(cell, line)
    return replies.length > 0 ? accept(node) : answer
  }

  async function giveUpLost(complaint: Complaint): Promise<Answer> {
    const { node } = complaint
    const leader = await findLeader(node.cell)
    const answer = await typeRecover(node, ['--lost', ...findLostNames(complaint)])
    if (leader !== undefined && String(answer.json.done).includes('Start a new generation'))
      throw new Failure(
        'the advice splits a cell that works',
        `${leader.id} led it, and the ${node.kind} ${node.id} was told: ${complaint.text}`,
      )
    return carryLine(node, answer)
  }

  async function restore(node: Node, backup: Backup, command: string, onSpawn?): Promise<Answer> {
    node.cell.isRecovered = node.cell.hadAccident = true
    stateless.delete(node)
    const answer = await world.type(node, `${command} ${backup.file} --yes`, { onSpawn })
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
    if (answer.ok) await world.start(spare)
    return answer
  }

  /** A lost sleeper raises no alert, so only its operator can tell the cell. @returns the flags for `recover` */
  async function nameLostMembers(node: Node): Promise<string[]> {
    const { members = [] } = (await world.get(node, 'members?stale=true')) ?? {}
    // A node with a new key has the name of its former one.
    const others = members.filter(({ isSelf }) => !isSelf).map(({ name }) => name)
    const lost = findLostNames({ node, source: 'members', text: others.join(' ') })
    return lost.length > 0 ? ['--lost', ...lost] : []
  }

  /** Each cell must be able to invite nodes, and the first cell operators, at the latest after `recover`. */
  async function checkRights(cell: Cell): Promise<void> {
    const wanted = cell === world.cells[0] ? ['issue', 'found'] : ['issue']
    await world.expectWithin(90, 'a cell has lost a right', async () => {
      const ids = await Promise.all(world.fullNodes(cell).map((node) => world.get(node, 'id')))
      const missing = wanted.find((right) => !ids.some((id) => id?.rights.includes(right)))
      // A member that leaves or is replaced passes its rights on.
      const voter = world.fullNodes(cell).find(({ kind }) => kind === 'voter')
      if (missing && voter && bereft.has(cell)) await recover(voter, ...(await nameLostMembers(voter)))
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
          if ((await world.type(node, `backup --secrets --content -o ${file} --timeout 60s`)).ok)
            node.cell.backups.push(backup)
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
            await world.start(node)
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
    remedies: [
      {
        advice: /Every other node of this cell must accept the line/,
        heedsWarning: true,
        async follow({ node }) {
          for (const other of world.members(node.cell)) if (other !== node) await introduce(node, other)
        },
      },
      {
        advice: /were replaced, run `kairos recover --line`/,
        applies: ({ node }) =>
          findLost(node.cell).length > 0 &&
          world.fullNodes(node.cell).some((one) => one !== node && one.kind === 'voter'),
        async follow({ node }) {
          const leader = await findLeader(node.cell, node)
          return leader ? introduce(leader, node) : recover(node)
        },
      },
      {
        advice: /is genuine, run `kairos recover --line` there/,
        heedsWarning: true,
        applies: ({ text }) => findNamed(text, /node refuses (\S+)/).length > 0,
        follow: ({ node, text }) => introduce(findNamed(text, /node refuses (\S+)/)[0], node),
      },
      {
        advice: /`kairos recover --line` from here/,
        applies: ({ text }) =>
          findWords(
            TOLD_ABSENT.exec(text)?.[1] ?? '',
            world.liveCells().map(({ name }) => name),
          ).length > 0,
        async follow({ node, text }) {
          for (const cell of world.liveCells())
            if (cell !== node.cell && findWords(text, [cell.name]).length > 0)
              await introduce(node, (await findLeader(cell)) ?? world.fullNodes(cell)[0])
        },
      },
      {
        advice: /before this operator joined.*Have the line below accepted/,
        async follow({ node, text }) {
          const [named] = findNamed(text.toLowerCase(), /(\S+) of cell \S+ has continued/)
          return named && introduce(node, named)
        },
      },
      {
        advice: TOLD_REVOKED,
        applies: ({ node }) => !node.mayBeOut,
        follow: ({ node }) => recover(node, '--new-key'),
      },
      {
        advice: /If only this node has some work, `kairos recover --new-key`/,
        applies: ({ node }) => world.fullNodes(node.cell).every((one) => one === node),
        follow: ({ node }) => recover(node, '--new-key'),
      },
      { advice: /To keep this history|into this history/, heedsWarning: true, follow: chooseHistory },
      {
        advice: /continue from this node with --keep|on the node whose history you keep/,
        follow: async ({ node }) => {
          const leader = await findLeader(node.cell, node)
          return leader ? undefined : recover(node, '--keep', node.peerId)
        },
      },
      { advice: /`kairos recover --import` to/, heedsWarning: true, follow: ({ node }) => recover(node, '--import') },
      { advice: /`kairos recover --discard`/, heedsWarning: true, follow: ({ node }) => recover(node, '--discard') },
      { advice: /`kairos recover --cancel` to withdraw/, follow: ({ node }) => recover(node, '--cancel') },
      {
        advice: /--lost NAME|name its voters with --lost/,
        heedsWarning: true,
        applies: (complaint) => findLostNames(complaint).length > 0,
        follow: giveUpLost,
      },
      {
        advice: /does not take part: start it, upgrade it, or remove it with `kairos member rm`/,
        applies: (complaint) => isFull(complaint.node) && findLostNames(complaint).length > 0,
        follow: (complaint) => world.type(complaint.node, `member rm ${findLostNames(complaint)[0]}`),
      },
      {
        advice: /--lost CELL/,
        heedsWarning: true,
        applies: (complaint) => findGoneCells(complaint).length > 0,
        follow: (complaint) => recover(complaint.node, '--lost', ...findGoneCells(complaint)),
      },
      {
        advice: /`kairos recover`/,
        applies: ({ source }) => source !== 'answer',
        follow: ({ node }) => recover(node),
      },
      {
        advice: /(runs (a later|another) generation|node is refused by|former key|lacks the sender).*`kairos recover`/,
        heedsWarning: true,
        applies: ({ source }) => source !== 'answer',
        follow: ({ node }) => recover(node),
      },
      {
        advice: /on one that still exists, run `kairos recover`/,
        heedsWarning: true,
        applies: ({ node, text }) => world.fullNodes(node.cell).some(({ names }) => findWords(text, names).length > 0),
        async follow({ node, text }) {
          for (const other of world.fullNodes(node.cell))
            if (findWords(text, other.names).length > 0) await recover(other)
        },
      },
      {
        advice: TOLD_TO_CARRY,
        applies: (complaint) => !complaint.node.mayBeOut && findRefuser(complaint) !== undefined,
        async follow(complaint) {
          const answer = await introduce(complaint.node, findRefuser(complaint)!)
          const isRevoked = explain(answer).includes(`${complaint.node.peerId} is revoked`)
          return isRevoked ? recover(complaint.node, '--new-key') : answer
        },
      },
      {
        advice: /--backup FILE/,
        applies: ({ node }) =>
          isFull(node) &&
          node.cell.backups.length > 0 &&
          world.fullNodes(node.cell).every((one) => one === node || one.isDamaged || stateless.has(one)),
        follow: ({ node }) => restore(node, node.cell.backups.at(-1)!, 'recover --backup'),
      },
      {
        advice: /kairos chain follow/,
        async follow({ node }) {
          const validator = (await findValidators(world)).find((one) => one !== node)
          const status = validator && (await world.get(validator, 'chain/recovery'))
          return status && world.type(node, `chain follow ${status.checkpoint}`)
        },
      },
    ],
    onLoss: ({ cell }) => bereft.add(cell),
    /** A cell without a full node has nobody who could print advice, so its operator follows the manual. */
    async endFaults() {
      commands = new Map()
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
        if (cell.isRecovered) bereft.add(cell)
        await checkRights(cell)
      }
      lines.clear()
      stateless.clear()
      bereft.clear()
    },
  }
}
