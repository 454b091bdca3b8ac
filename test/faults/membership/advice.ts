/** The operators run `doctor` on their machines, and type the commands that it prints. */
import { setTimeout as delay } from 'node:timers/promises'
import { validators } from './joining.ts'
import { NotYet, type Cell, type Machine, type World } from './world.ts'

/** Nobody acts on a finding that is gone at the second look. */
const SECOND_LOOK_MS = 4000

interface Finding {
  check: string
  ok: boolean
  message: string
  remedy?: string
}

interface Complaint extends Finding {
  machine: Machine
  command: string[] | undefined
}

/** The commands in a text, without the program's name and its directory. */
function commandsIn(text: string): string[][] {
  return [...text.matchAll(/`kairos (?:--path \S+ )?([^`]+)`/g)].map(([, words]) => words!.split(' '))
}

/** @returns the peer ids of the machines that a text names, and that are gone */
function lostIn(world: World, text: string): string[] {
  const named = new Set(text.split(/[\s,;:.]+/))
  const lost = world.machines.filter(({ state, name, id }) => state === 'gone' && (named.has(name) || named.has(id)))
  return lost.map(({ peerId }) => peerId)
}

/** @returns the first command of a remedy that changes something, and whose blanks the operator can fill */
function commandFor(
  world: World,
  machine: Machine,
  { check, ok, message, remedy = '' }: Finding,
): string[] | undefined {
  const fellow = world.voters(machine.cell).find((one) => one !== machine)
  const blanks: Record<string, string[]> = {
    NAME: lostIn(world, message),
    ADDRESS: fellow === undefined ? [] : [`${fellow.address}/p2p/${fellow.peerId}`],
  }
  // A warning asks for a decision, and the operators only make those about machines that are lost.
  return commandsIn(remedy)
    .filter((words) =>
      ok
        ? words.includes('--lost') || (check === 'cell' && machine.cell.isAtRisk)
        : !/^(status|doctor|validators|peers|run)$/.test(words.at(-1)!),
    )
    .filter((words) => words.every((word) => !/^[A-Z:]+$/.test(word) || blanks[word]?.length))
    .map((words) => words.flatMap((word) => blanks[word] ?? word))[0]
}

async function examine(world: World, machine: Machine): Promise<Complaint[]> {
  const { json, stderr } = await world.run(machine, 'doctor')
  const findings: Finding[] = json.findings ?? [{ check: 'doctor', ok: false, message: stderr }]
  const complaints = findings.map((finding) => ({ ...finding, machine, command: commandFor(world, machine, finding) }))
  return complaints.filter(({ ok, command }) => !ok || command !== undefined)
}

/** Types a command, confirms it, and passes on the line that it prints for the other operators. */
async function type(world: World, machine: Machine, words: string[], lines: Map<Cell, string>): Promise<void> {
  const asks = /^(recover|restore|cell)$/.test(words[0]!)
  if (words[0] === 'cell') await world.stop(machine)
  let { json } = await world.run(machine, asks ? [...words, '--yes'] : words)
  const lost = String(json.advice).includes('--lost NAME') ? lostIn(world, String([json.problems, json.advice])) : []
  if (lost.length > 0) ({ json } = await world.run(machine, ['recover', '--lost', ...lost, '--yes']))
  const lostCells = world.cells.filter(({ isLost }) => isLost).map(({ name }) => name)
  if (lostCells.length > 0 && String(json.advice).includes('--lost CELL'))
    ({ json } = await world.run(machine, ['recover', '--lost', ...lostCells, '--yes']))
  await world.start(machine)
  if (typeof json.line !== 'string') return
  lines.set(machine.cell, json.line)
  const accept = (other: Machine) => world.run(other, ['recover', '--accept', ...lines.values(), '--yes'])
  // A recovery of the chain needs one full node of each other cell, and a motion needs the validators.
  const isRecovery = /recovery of the chain/.test(String([json.problems, json.done]))
  const cells = world.cells.filter((cell) => cell !== machine.cell)
  const all = isRecovery ? cells.flatMap((cell) => world.voters(cell).slice(0, 1)) : await validators(world)
  const others = all.filter((one) => one !== machine)
  const answers = await Promise.all(others.map(accept))
  // An operator who has had an accident too answers with a line of their own.
  const answered = others.filter((_, at) => typeof answers[at]!.json.line === 'string')
  for (const other of answered) lines.set(other.cell, answers[others.indexOf(other)]!.json.line)
  if (answered.length > 0) await accept(machine)
}

/** Follows the advice on one machine, whatever its state. */
export async function followAdviceOn(world: World, machine: Machine): Promise<void> {
  const command = (await examine(world, machine)).find((one) => one.command !== undefined)?.command
  if (command !== undefined) await type(world, machine, command, new Map())
}

/** Keeps the members running and follows the advice, until the work has ended and no `doctor` fails. */
export async function followAdvice(world: World, work: Promise<unknown> = Promise.resolve()): Promise<void> {
  const [firstSeenMs, followedMs] = [new Map<string, number>(), new Map<string, number>()]
  const lines = new Map<Cell, string>()
  const keyOf = ({ machine, check }: Complaint) => `${machine.id} ${check}`
  const round = async (): Promise<Complaint[]> => {
    await Promise.all(world.members().map((machine) => world.start(machine)))
    const complaints = (await Promise.all(world.members().map((machine) => examine(world, machine)))).flat()
    for (const key of firstSeenMs.keys()) if (!complaints.some((one) => keyOf(one) === key)) firstSeenMs.delete(key)
    for (const one of complaints.filter((complaint) => !firstSeenMs.has(keyOf(complaint)))) {
      firstSeenMs.set(keyOf(one), Date.now())
      world.note(`${one.machine.id}: doctor: ${one.check}: ${one.message}: ${one.remedy}`)
    }
    // Each piece of advice gets its turn, and a cell comes before the chain.
    const rank = (one: Complaint) => followedMs.get(keyOf(one)) ?? Number(!one.check.startsWith('cell'))
    const [next] = complaints
      .filter((one) => one.command && Date.now() - firstSeenMs.get(keyOf(one))! > SECOND_LOOK_MS)
      .toSorted((a, b) => rank(a) - rank(b))
    if (next?.machine.state !== 'member') return complaints
    followedMs.set(keyOf(next), Date.now())
    await type(world, next.machine, next.command!, lines)
    firstSeenMs.clear()
    return complaints
  }
  const ended = work.then(() => true)
  while (!(await Promise.race([ended, delay(SECOND_LOOK_MS)]))) await world.withoutOutage(round)
  await world.until('no doctor fails', async () => {
    const complaints = await round()
    if (complaints.length === 0) return true
    await delay(1000)
    throw new NotYet(complaints.map((one) => `${keyOf(one)}: ${one.message}`).join('; '))
  })
}

/** Gets back the rights that a revoked member took with it, as the page on recovery says. */
export async function restoreRights(world: World, cell: Cell): Promise<void> {
  const wanted = cell === world.cells[0] ? ['issue', 'found'] : ['issue']
  const lines = new Map<Cell, string>()
  await world.until(`${cell.name} has its rights`, async () => {
    const ids = await Promise.all(world.members(cell).map((machine) => world.get(machine, 'id')))
    if (wanted.every((right) => ids.some((id) => id?.rights.includes(right)))) return true
    await type(world, world.voters(cell)[0]!, ['recover'], lines)
    throw new NotYet(JSON.stringify(ids.map((id) => id?.rights)))
  })
}
