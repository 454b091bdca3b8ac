#!/usr/bin/env node
// This file is plain JavaScript, and imports only what an old Node has, so that such a Node is told what to install.
import module from 'node:module'
import { isAbsolute, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { folder, freshBundle } from './fresh-bundle.js'
import { isNodeTooOld, refuseNode } from './required-node.js'

if (isNodeTooOld) await refuseNode()

// An import would also load Node's file streams and watchers.
const { existsSync } = process.getBuiltinModule('node:fs')

const cache = compileCache()
if (cache) module.enableCompileCache(cache)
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

function verbOf(args) {
  return args.find((arg, at) => !arg.startsWith('-') && !/^--(api|token|path|timeout|enc)$/.test(args[at - 1]))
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
