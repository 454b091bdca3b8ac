import { relative } from 'node:path'
import { anySignal } from '../../protocols/shared/any-signal.ts'
import { rest } from '../../protocols/shared/pause.ts'
import { cellsLine } from './cells.ts'
import { pageOf } from './client.ts'
import { endOf, type LocalMesh } from './mesh.ts'
import type { PlacedNode } from './prepare.ts'
import { say } from './say.ts'
import { Screen } from './screen.ts'
import type { Sight, Story } from './story.ts'
import { Changes, introductionOf, sightLine, table } from './view.ts'

/** Each look costs all nine nodes some work, which a small machine notices. */
const REFRESH_MS = 2000

/** Shows the mesh, or tells what changes in it, until it is stopped or `seconds` are over. */
export async function watch(
  mesh: LocalMesh,
  story: Pick<Story, 'sights'>,
  seconds: number | undefined,
  stop: AbortSignal,
): Promise<void> {
  const end = seconds === undefined ? stop : anySignal([stop, AbortSignal.timeout(seconds * 1000)])
  const [first] = mesh.running
  const page = first && (await pageOf(first.node.path))
  const screen = process.stdout.isTTY ? new Screen(process.stdout) : undefined
  const changes = new Changes()
  const introduction = introductionOf(mesh.daysPerSecond)
  const ways = [
    ...(page === undefined ? [] : [`Open ${page}`]),
    `Ctrl-C stops all nine nodes. To try the commands, type in another terminal:`,
    `  ${chooseNode(first?.node.path ?? '')}`,
  ]
  if (screen === undefined) say([...introduction, ...ways].join('\n'))
  mesh.onDeath((dead) => {
    // Ctrl-C reaches the nodes too, which may end before the mesh stops them.
    if (screen !== undefined || stop.aborted) return
    const lastWords = dead.stderr().trim().split('\n').at(-1) ?? ''
    say(`${dead.node.name} ended (${endOf(dead)}); the others go on${lastWords === '' ? '' : `\n  ${lastWords}`}`)
  })
  let alertNews: string | undefined
  while (!end.aborted) {
    await mesh.refresh()
    // Nodes that Ctrl-C has stopped meanwhile are no news.
    if (stop.aborted) return
    const news = [...changes.since(mesh)]
    if (mesh.alertNews !== alertNews) news.push((alertNews = mesh.alertNews!))
    if (screen === undefined) for (const line of news) process.stdout.write(`${line}\n`)
    else screen.draw(pictureOf(mesh, story, ways))
    await rest(REFRESH_MS, end)
  }
}

/** It fits a terminal of 24 rows, which cuts off only the last two parts. */
export function pictureOf(mesh: LocalMesh, { sights }: Pick<Story, 'sights'>, ways: readonly string[]): string {
  const told = Object.values(sights).map((sight) => sightLine(sight, 'npx kairos'))
  const more = [mesh.alertNews, cellsLine(mesh.running)].filter(Boolean)
  return [...introductionOf(mesh.daysPerSecond), table(mesh), ...ways, ...told, ...more].join('\n')
}

/** A terminal shows the sights in its picture instead. */
export function tellInLog(sight: Sight, { path }: PlacedNode): void {
  if (!process.stdout.isTTY) process.stdout.write(`${sightLine(sight, `npx kairos --path ${quote(shorten(path))}`)}\n`)
}

function chooseNode(path: string): string {
  const near = shorten(path)
  return process.platform === 'win32' ? `$env:KAIROS_PATH = '${near}'` : `export KAIROS_PATH=${quote(near)}`
}

function shorten(path: string): string {
  const near = relative('', path)
  return near.startsWith('..') ? path : near
}

const quote = (word: string): string => (/\s/.test(word) ? `"${word}"` : word)
