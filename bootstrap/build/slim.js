// npm packs the libraries that the package carries whole, whatever `files` says. What no node loads is therefore moved
// aside before packing, and `postpack` or the next `npm install` puts it back (docs/internals/dependencies.md, "Install").
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'

const ASIDE = 'node_modules/.unpacked'
/** The entry of `helia` imports these, and Kairos loads only its class (node/files/content/helia-class.ts). */
const NEVER_LOADED = ['@helia/http', '@helia/libp2p']
/** Source maps, TypeScript sources, manuals, builds for a script tag, and the C++ of a module that comes compiled. */
const UNREAD = /\.(map|md|markdown|wat|cc|h)$|(?<!\.d)\.[cm]?ts$|^dist\/(index|mqtt)\.min\.js$/
/** Builds for other runtimes, and test data. */
const UNREAD_IN = {
  '@cedar-policy/cedar-wasm': /^(esm|web)\//,
  bintrees: /^test\//,
  graphql: /^__dev__\//,
}
/** npm needs the manifest of every library, and the licences go wherever a library goes. */
const ALWAYS_KEPT = /(^|\/)(package\.json|(licen[cs]e|notice|copying)[^/]*)$/i

/** @param root - the folder of package.json */
export function setAside(root) {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'))
  const loaded = librariesOf(packages, NEVER_LOADED)
  for (const path of librariesOf(packages, [])) {
    if (!existsSync(join(root, path))) continue
    const unreadHere = UNREAD_IN[path.split('node_modules/').at(-1)]
    const isUnread = (file) => !loaded.has(path) || UNREAD.test(file) || unreadHere?.test(file)
    for (const file of filesIn(join(root, path)))
      if (!file.startsWith('node_modules/') && !ALWAYS_KEPT.test(file) && isUnread(file))
        move(join(root, path, file), join(root, ASIDE, path, file))
  }
}

/** Puts back what `setAside` has moved, unless npm has installed the file again since. */
export function putBack(root) {
  const aside = join(root, ASIDE)
  if (!existsSync(aside)) return
  for (const file of filesIn(aside)) if (!existsSync(join(root, file))) move(join(aside, file), join(root, file))
  rmSync(aside, { recursive: true })
}

/** @returns the folders of the libraries that the package's dependencies lead to, except by way of `skipped` */
function librariesOf(packages, skipped) {
  const found = new Set(Object.keys(packages[''].dependencies).map((name) => `node_modules/${name}`))
  // The loop also visits the folders that it adds.
  for (const path of found) {
    const { dependencies, optionalDependencies, peerDependencies } = packages[path]
    for (const name of Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies })) {
      const folder = resolved(packages, path, name)
      if (folder !== undefined && packages[folder].dev !== true && !skipped.includes(name)) found.add(folder)
    }
  }
  return found
}

/** Finds a library in the lock file as Node would find it on the disk. */
function resolved(packages, from, name) {
  const folder = `${from}/node_modules/${name}`.replace(/^\//, '')
  if (folder in packages) return folder
  return from === ''
    ? undefined
    : resolved(packages, from.slice(0, Math.max(0, from.lastIndexOf('/node_modules/'))), name)
}

function filesIn(folder) {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)).replaceAll('\\', '/'))
}

function move(from, to) {
  mkdirSync(dirname(to), { recursive: true })
  renameSync(from, to)
}

if (import.meta.main) putBack(fileURLToPath(new URL('../..', import.meta.url)))
