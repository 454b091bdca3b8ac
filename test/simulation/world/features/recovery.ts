/** Machines are lost, and operators back up, restore and recover their cells. */
import { join } from 'node:path'
import { Failure } from '../failure.ts'
import { findValidators, hasHeir, isStandingBy } from '../joining.ts'
import type { Answer, Backup, Cell, Complaint, Feature, Node } from '../types.ts'
import { explain, isFull, isRunning, type World } from '../world.ts'

const REFUSED = 4

export function createFeature(world: World): Feature {
  /** The generation of each cell at the last checks. */
  const generations = new Map<Cell, number>()
  /** The lines that operators have sent each other since the last checks. */
  const lines = new Map<Cell, string>()
  /** The cells that have lost a member without a hand-over since the last checks. */
  const bereft = new Set<Cell>()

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

  /** Types `recover`, and carries the line that it prints to the other operators. */
  async function recover(node: Node, ...flags: string[]): Promise<Answer> {
    const answer = await world.type(node, ['recover', ...flags, '--yes'])
    if (answer.code === null || /generation/.test(String(answer.json.done))) node.cell.isRecovered = true
    await world.start(node)
    if (typeof answer.json.line !== 'string') return answer
    lines.set(node.cell, answer.json.line)
    const accept = (other: Node) => {
      const current = [...lines].filter(([cell]) => !cell.isGone).map(([, line]) => line)
      return world.type(other, ['recover', '--accept', ...current, '--yes'])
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
    // An operator who has had an accident too answers with a line of their own.
    const replies = asked.flatMap(({ cell }, at) =>
      cell !== node.cell && answers[at].json.line ? [[cell, answers[at].json.line]] : [],
    )
    for (const [cell, line] of replies) lines.set(cell, line)
    return replies.length > 0 ? accept(node) : answer
  }

  async function giveUpLost(complaint: Complaint): Promise<Answer> {
    const { node } = complaint
    let leader: Node | undefined
    for (const other of world.fullNodes(node.cell))
      if ((await world.get(other, 'cell'))?.role === 'leader') leader = other
    const answer = await recover(node, '--lost', ...findLostNames(complaint))
    if (leader !== undefined && String(answer.json.done).includes('Start a new generation'))
      throw new Failure(
        'the advice splits a cell that works',
        `${leader.id} led it, and the ${node.kind} ${node.id} was told: ${complaint.text}`,
      )
    return answer
  }

  async function restore(node: Node, backup: Backup, command: string, onSpawn?): Promise<Answer> {
    node.cell.isRecovered = node.cell.hadAccident = true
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

  /** Each cell must be able to invite nodes, and the first cell operators, at the latest after `recover`. */
  async function checkRights(cell: Cell): Promise<void> {
    const wanted = cell === world.cells[0] ? ['issue', 'found'] : ['issue']
    await world.expectWithin(90, 'a cell has lost a right', async () => {
      const ids = await Promise.all(world.fullNodes(cell).map((node) => world.get(node, 'id')))
      const missing = wanted.find((right) => !ids.some((id) => id?.rights.includes(right)))
      // A member that leaves or is replaced passes its rights on.
      const voter = world.fullNodes(cell).find(({ kind }) => kind === 'voter')
      if (missing && voter && bereft.has(cell)) await recover(voter)
      return missing && `no member of ${cell.name} has the right ${missing}`
    })
  }

  return {
    work: { backups: 2, recover: 2 },
    faults: { loss: 7 },
    actions: {
      '{node} is lost with its disk': {
        kind: 'loss',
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
        weight: 0.5,
        allows: ({ cell }) =>
          findVoters(cell).length > 0 &&
          (cell.backups.length > 0 ||
            world
              .fullNodes(cell)
              .some((one) => one.kind === 'sleeper' && !one.isBusy && !one.mayBeOut && !one.isDamaged)),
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
        weight: 2,
        allows: (node) => isFull(node) && !node.isBusy && node.cell.hadAccident && findLost(node.cell).length > 0,
        run: (node) =>
          world.occupy([node], async () => {
            node.isOff = false
            await world.start(node)
            const { members = [] } = (await world.get(node, 'members?stale=true')) ?? {}
            const lost = findLostNames({ node, source: 'members', text: members.map(({ name }) => name).join(' ') })
            // The command refuses while the connection to a lost machine has not timed out.
            await world.within(
              60,
              async () => (await recover(node, ...(lost.length > 0 ? ['--lost', ...lost] : []))).code !== REFUSED,
            )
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
        advice: /--lost NAME|name its voters with --lost/,
        heedsWarning: true,
        applies: (complaint) => findLostNames(complaint).length > 0,
        follow: giveUpLost,
      },
      {
        advice: /--lost CELL/,
        applies: (complaint) => findGoneCells(complaint).length > 0,
        follow: (complaint) => recover(complaint.node, '--lost', ...findGoneCells(complaint)),
      },
      {
        advice: /`kairos recover`/,
        applies: ({ source }) => source !== 'answer',
        follow: ({ node }) => recover(node),
      },
      {
        advice: /runs a later generation.*`kairos recover`/,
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
        advice: /If they have agreed .*`kairos cell rejoin` here/,
        applies: ({ node }) => lines.has(node.cell),
        follow: ({ node }) => world.stop(node).then(() => world.type(node, 'cell rejoin --yes')),
      },
      {
        advice: /--backup FILE/,
        applies: ({ node }) =>
          isFull(node) &&
          node.cell.backups.length > 0 &&
          !world.fullNodes(node.cell).some((one) => one !== node && !one.isDamaged),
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
    async check() {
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
      bereft.clear()
    },
  }
}
