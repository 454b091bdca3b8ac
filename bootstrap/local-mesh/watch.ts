import { relative } from 'node:path'
import { anySignal } from '../../protocols/shared/any-signal.ts'
import { rest } from '../../protocols/shared/pause.ts'
import { pageOf } from './client.ts'
import { endOf, type LocalMesh } from './mesh.ts'
import { Changes, INTRODUCTION, LEGEND, Screen, table } from './view.ts'

const REFRESH_MS = 1000

export const say = (text: string): void => void process.stderr.write(`${text}\n`)

/** Shows the mesh, or tells what changes in it, until it is stopped or `seconds` are over. */
export async function watch(mesh: LocalMesh, seconds: number | undefined, stop: AbortSignal): Promise<void> {
  const end = seconds === undefined ? stop : anySignal([stop, AbortSignal.timeout(seconds * 1000)])
  const [first] = mesh.running
  const page = first && (await pageOf(first.node.path))
  const screen = process.stdout.isTTY ? new Screen(process.stdout) : undefined
  const changes = new Changes()
  if (screen === undefined) say([...INTRODUCTION, whatToTry(mesh, page)].join('\n'))
  mesh.onDeath((dead) => {
    // Ctrl-C reaches the nodes too, which may end before the mesh stops them.
    if (screen !== undefined || stop.aborted) return
    const lastWords = dead.stderr().trim().split('\n').at(-1) ?? ''
    say(`${dead.node.name} ended (${endOf(dead)}); the others go on${lastWords === '' ? '' : `\n  ${lastWords}`}`)
  })
  let alertNews: string | undefined
  while (!end.aborted) {
    await mesh.refresh()
    const news = [...changes.since(mesh)]
    if (mesh.alertNews !== alertNews) news.push((alertNews = mesh.alertNews!))
    if (screen !== undefined)
      screen.draw(
        [table(mesh), ...LEGEND, ...(alertNews === undefined ? [] : [alertNews]), whatToTry(mesh, page)].join('\n'),
      )
    else for (const line of news) process.stdout.write(`${line}\n`)
    await rest(REFRESH_MS, end)
  }
}

/** @param page - address that signs one browser in */
function whatToTry(mesh: LocalMesh, page: string | undefined): string {
  const path = mesh.running[0]?.node.path ?? ''
  const near = relative('', path)
  return [
    page === undefined ? 'In another terminal:' : `Open ${page} or, in a terminal:`,
    `  npx kairos --path ${near.startsWith('..') ? path : near} status`,
    '  or members, epoch ls, memory 1m, signal default, signal watch pulse --beats,',
    '  pin status, add package.json --pin --wait. Ctrl-C here stops all nine.',
  ].join('\n')
}
