#!/usr/bin/env node
// Plain JavaScript that an old Node can read: it may be started by any Node from 18 on and goes on
// with the one that came along as the npm package `node`.
import module, { createRequire } from 'node:module'
import { dirname, isAbsolute, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { folder, freshBundle } from './fresh-bundle.js'

const require = createRequire(import.meta.url)
// Required, not imported: an import also loads Node's file streams and watchers.
const { existsSync } = require('node:fs')

const OLDEST = [22, 19]
const EXIT_ERROR = 1

if (isNewEnough(process.versions.node)) {
  const cache = compileCache()
  if (cache) module.enableCompileCache?.(cache)
  const source = new URL('./main.ts', import.meta.url)
  // Without the source this is the published package, which brings its own build.
  const isCheckout = existsSync(source)
  const main = isCheckout ? pathToFileURL(join(folder, 'main.js')) : new URL('../dist/program/main.js', import.meta.url)
  const verb = verbOf(process.argv.slice(2))
  const { Parts, runScript } = await import('./run-script.js')
  // A node starts faster from the script, and other commands from the parts. Both have every verb.
  const parts = verb === 'run' ? undefined : new Parts(main, verb)
  if (isCheckout && !(parts?.areFresh() ?? freshBundle())) await import(source.href)
  else if (parts === undefined) await runScript(new URL('script.js', main))
  else parts.run()
} else {
  const bundled = bundledNode()
  if (bundled === undefined) refuse()
  else runUnder(bundled)
}

function verbOf(args) {
  return args.find((arg, at) => !arg.startsWith('-') && !/^--(api|token|path|timeout|enc)$/.test(args[at - 1]))
}

function isNewEnough(version) {
  const [major, minor] = version.split('.').map(Number)
  return major > OLDEST[0] || (major === OLDEST[0] && minor >= OLDEST[1])
}

/** The user's own: in the shared temporary directory, Node's default, others could place code for us. */
function compileCache() {
  const { NODE_COMPILE_CACHE, XDG_CACHE_HOME, LOCALAPPDATA, HOME } = process.env
  if (NODE_COMPILE_CACHE) return NODE_COMPILE_CACHE
  // A relative one is to be ignored, as the XDG specification has it.
  const xdg = XDG_CACHE_HOME && isAbsolute(XDG_CACHE_HOME) ? XDG_CACHE_HOME : undefined
  const caches = xdg || LOCALAPPDATA || (HOME && join(HOME, '.cache'))
  return caches ? join(caches, 'kairos', 'compile') : undefined
}

function bundledNode() {
  try {
    const home = dirname(require.resolve('node/package.json'))
    return ['node', 'node.exe'].map((name) => join(home, 'bin', name)).find((path) => existsSync(path))
  } catch {
    return undefined
  }
}

function runUnder(bundled) {
  const [{ spawn }, { constants }] = [require('node:child_process'), require('node:os')]
  const args = ['--disable-warning=ExperimentalWarning', fileURLToPath(import.meta.url), ...process.argv.slice(2)]
  const child = spawn(bundled, args, { stdio: inherited() })
  // A terminal signals both processes; `kairos run` takes two signals at once for one.
  // Windows tells the child itself, and `kill` would end it at once.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'])
    process.on(signal, () => process.platform === 'win32' || child.kill(signal))
  const guard = child.pid === undefined ? undefined : guardAgainstOrphan(spawn, child.pid)
  child.on('error', refuse)
  child.on('exit', (code, signal) => {
    guard?.kill('SIGKILL')
    process.exit(code ?? 128 + (constants.signals[signal] ?? 0))
  })
}

/**
 * SIGKILL cannot be passed on, so a shell stops the child when this process's end of a pipe closes. Windows does that
 * itself. This repeats `base/host/orphan-guard.ts`, which an old Node cannot load.
 */
function guardAgainstOrphan(spawn, pid) {
  if (process.platform === 'win32') return undefined
  const options = { stdio: ['pipe', 'ignore', 'ignore'], detached: true }
  return spawn('/bin/sh', ['-c', 'read _; kill -s TERM "$1"', 'sh', `${pid}`], options).on('error', () => undefined)
}

/** The standard streams, and the pipes of `<(command)` in arguments or for the passphrase. Node would close some of those. */
function inherited() {
  const words = [...process.argv, process.env['KAIROS_PASSPHRASE_FILE'] ?? '']
  const named = words.flatMap((word) => /\/(?:dev|proc\/self)\/fd\/(\d{1,4})$/.exec(word)?.[1] ?? [])
  const open = [0, 1, 2, ...named.map(Number).filter((fd) => existsSync(`/dev/fd/${fd}`))]
  return Array.from({ length: Math.max(...open) + 1 }, (_, fd) => (open.includes(fd) ? fd : 'ignore'))
}

function refuse() {
  process.stderr.write(
    `kairos needs Node ${OLDEST.join('.')} or newer; this is ${process.version}, and the one that the npm package "node" brings is not there.\n` +
      'Start kairos with a newer Node, or install it again with install scripts allowed for "node".\n' +
      'With npm 12, add --allow-scripts=node to `npm install --global`.\n',
  )
  process.exit(EXIT_ERROR)
}
