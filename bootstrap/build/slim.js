// npm packs the libraries that the package carries whole, whatever `files` says. This module leaves out what no node loads
// (docs/internals/dependencies.md, "Install").
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'

/** The first line of our ignore files, which tells them from those of a library. */
const MARK = '# kairos-pack\n'
/** The entry of `helia` imports these, and the builds leave them out (helia-light.js). */
const NEVER_LOADED = ['@helia/http', '@helia/libp2p']
/** Source maps, TypeScript sources, manuals, builds for a script tag, and the C++ of a module that comes compiled. */
const UNREAD = /\.(map|md|markdown|wat|cc|h)$|(?<!\.d)\.[cm]?ts$|^dist\/(index|mqtt)\.min\.js$/
/** A library's own tests, benchmarks and examples. */
const UNREAD_FOLDERS = /^(test|benchmark|example)s?\//
/** Builds for other runtimes, tables that Kairos never loads, and types that none of its own types name. */
const UNREAD_IN = {
  '@cedar-policy/cedar-wasm': /^(esm|web)\//,
  '@exodus/bytes': /^fallback\/multi-byte/,
  '@bufbuild/protobuf': /\.d\.ts$/,
  '@modelcontextprotocol/core': /\.d\.[cm]?ts$/,
  '@modelcontextprotocol/server': /\.d\.[cm]?ts$/,
  graphql: /^__dev__\/|\.d\.m?ts$/,
  yaml: /^browser\//,
}
/** npm needs the manifest of every library, and the licences go wherever a library goes. */
const ALWAYS_KEPT = /(^|\/)(package\.json|(licen[cs]e|notice|copying)[^/]*)$/i

/**
 * Tells npm what to leave out, and changes no file of a library. npm reads `.npmignore` in a library's subfolders, though
 * not in its top folder. Nothing else reads these files, so an interrupted `npm pack` does no harm.
 *
 * @param root - the folder of package.json
 */
export function writeIgnoreFiles(root) {
  for (const [folder, names] of findUnreadByFolder(root)) {
    const file = join(folder, '.npmignore')
    if (existsSync(file) ? !isOurs(file) : existsSync(join(folder, '.gitignore'))) continue
    writeFileSync(file, MARK + names.map((name) => `/${name.replace(/[^\w.-]/g, '\\$&')}\n`).join(''))
  }
}

export function removeIgnoreFiles(root) {
  for (const folder of findUnreadByFolder(root).keys()) {
    const file = join(folder, '.npmignore')
    if (existsSync(file) && isOurs(file)) rmSync(file)
  }
}

/** This is only for a copy of the project that is thrown away after packing. */
export function deleteUnread(root) {
  for (const { library, file } of findUnread(root)) rmSync(join(library, file))
}

function isOurs(file) {
  return readFileSync(file, 'utf8').startsWith(MARK)
}

function findUnreadByFolder(root) {
  const folders = new Map()
  for (const { library, file } of findUnread(root)) {
    if (!file.includes('/')) continue
    const folder = join(library, dirname(file))
    if (!folders.has(folder)) folders.set(folder, [])
    folders.get(folder).push(basename(file))
  }
  return folders
}

function* findUnread(root) {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'))
  const loaded = librariesOf(packages, NEVER_LOADED)
  for (const path of librariesOf(packages, [])) {
    const library = join(root, path)
    if (!existsSync(library)) continue
    const unreadHere = UNREAD_IN[path.split('node_modules/').at(-1)]
    const isUnread = (file) =>
      !loaded.has(path) || UNREAD.test(file) || UNREAD_FOLDERS.test(file) || unreadHere?.test(file)
    for (const file of filesIn(library))
      if (!file.startsWith('node_modules/') && !ALWAYS_KEPT.test(file) && isUnread(file)) yield { library, file }
  }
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

if (import.meta.main) removeIgnoreFiles(fileURLToPath(new URL('../..', import.meta.url)))
