// A service outlives the shell, the cache of npx and the version of Node from which it was installed.
import { hash } from 'node:crypto'
import { existsSync, statSync } from 'node:fs'
import { cp, link, mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { basename, delimiter, dirname, isAbsolute, join, relative, sep } from 'node:path'
import { findExisting } from '../mounts.ts'
import { programName } from '../names.ts'
import { runTool } from '../tools.ts'

/** Some version managers make a link for each shell, which a boot removes. */
export function isOfShell(path: string, { XDG_RUNTIME_DIR: runtime }: NodeJS.ProcessEnv): boolean {
  return /[\\/]fnm_multishells?[\\/_]/.test(path) || (!!runtime && path.startsWith(join(runtime, sep)))
}

/** An upgrade removes a directory that has a version in its name, and anything may remove a cache. */
const isPassing = (path: string, env: NodeJS.ProcessEnv): boolean =>
  /\d+\.\d+\.\d+|[\\/](_npx|dlx|bunx-[^/]+|snap\/node\/\d+)[\\/]/.test(path) || isOfShell(path, env)

/**
 * @param spares - a directory for copies of what may be removed; they are hard links where the disk allows that
 * @returns the paths of Node and of the program that the service should name
 */
export async function makeLasting([node, bin]: string[], spares: string, env: NodeJS.ProcessEnv): Promise<string[]> {
  const [realNode, realBin] = [findExisting(node!), findExisting(bin!)]
  const id = hash('sha256', [realNode, realBin].map((path) => `${path} ${statSync(path).ino}`).join()).slice(0, 8)
  const spare = join(spares, id)
  return [await lastingNode(realNode, spare, env), await lastingBin(bin!, realBin, spare, env)]
}

/** Removes the copies that the program does not name. */
export async function pruneSpares(program: string[], spares: string): Promise<void> {
  // Windows refuses to remove a program that runs, and the next call tries again.
  for (const old of await readdir(spares).catch(() => []))
    if (!program.some((path) => path.startsWith(join(spares, old))))
      await rm(join(spares, old), { recursive: true }).catch(() => undefined)
}

async function lastingNode(node: string, spare: string, env: NodeJS.ProcessEnv): Promise<string> {
  // A link of the package manager follows its upgrades. A copy of Homebrew's Node would lose its libraries.
  const onPath = (env['PATH'] ?? '').split(delimiter).map((directory) => join(directory, programName('node')))
  const links = [
    node.replace(/\/Cellar\/([^/]+)\/[^/]+/, '/opt/$1'),
    node.replace(/^\/snap\/node\/\d+/, '/snap/node/current'),
  ]
  const found = [node, ...links, ...onPath].find(
    (path) => isAbsolute(path) && !isPassing(path, env) && findExisting(path) === node,
  )
  if (found !== undefined) return found
  const copy = await copyOnce(node, join(spare, basename(node)))
  return (await runTool(copy, ['--version'], env)).isOk ? copy : node
}

/** The installed program comes first while it is there, so that a restart still takes up a new release of Kairos. */
async function lastingBin(typed: string, bin: string, spare: string, env: NodeJS.ProcessEnv): Promise<string> {
  const root = dirname(dirname(bin))
  if (basename(dirname(root)) !== 'node_modules' || !isPassing(root, env)) return bin
  const copy = join(await copyOnce(root, join(spare, 'package')), relative(root, bin))
  const choices = JSON.stringify([bin, ...(isPassing(typed, env) ? [] : [typed]), copy])
  const start = join(spare, 'start.cjs')
  const choose = `process.argv[1] = ${choices}.find(require('node:fs').existsSync)`
  await writeFile(start, `${choose}\nimport(require('node:url').pathToFileURL(process.argv[1]))\n`, { flush: true })
  return start
}

async function copyOnce(from: string, to: string): Promise<string> {
  if (existsSync(to)) return to
  const draft = `${to}.new`
  await mkdir(dirname(to), { recursive: true })
  await rm(draft, { recursive: true, force: true })
  // What cannot be linked is copied: a directory, or a file on another disk.
  const filter = (source: string, target: string) => link(source, target).then(Boolean, () => true)
  await cp(from, draft, { recursive: true, verbatimSymlinks: true, filter })
  await rename(draft, to)
  return to
}
