// The soak loads this file into each node. It shortens the node's long timers, and it tells whoever connects to its
// socket what the process's memory holds.
const { syncBuiltinESMExports } = require('node:module')
const { createServer } = require('node:net')
const { join } = require('node:path')
const timers = require('node:timers')
const timerPromises = require('node:timers/promises')
const v8 = require('node:v8')
const { runInNewContext } = require('node:vm')
const { isMainThread } = require('node:worker_threads')

/** Shorter timers watch over peers and requests, which a greater load does not make faster. */
const LONG_MS = 60_000
const LOAD = Number(process.env.BENCH_SOAK_LOAD ?? 1)

const memories = []
let collect

function shortenTimers() {
  const shorten = (ms) => (ms >= LONG_MS ? ms / LOAD : ms)
  for (const name of ['setTimeout', 'setInterval']) {
    const [withCallback, withPromise] = [timers[name], timerPromises[name]]
    globalThis[name] = timers[name] = (callback, ms, ...rest) => withCallback(callback, shorten(ms), ...rest)
    timerPromises[name] = (ms, ...rest) => withPromise(shorten(ms), ...rest)
  }
  syncBuiltinESMExports()
}

/** Measures what a full collection leaves. The second one frees what waited for finalizers. */
function measureLive() {
  v8.setFlagsFromString('--expose-gc')
  collect ??= runInNewContext('gc')
  collect()
  collect()
  const spaces = v8.getHeapSpaceStatistics()
  const sumMb = (pattern) =>
    spaces.reduce((sum, space) => sum + (pattern.test(space.space_name) ? space.space_used_size / 1e6 : 0), 0)
  return {
    liveHeapMb: sumMb(/^(new|old|large_object)_/),
    liveCodeMb: sumMb(/^(code|trusted)_/),
    liveBuffersMb: process.memoryUsage().arrayBuffers / 1e6,
  }
}

function answer({ ask, path }) {
  if (ask === 'snapshot') return v8.writeHeapSnapshot(path)
  return ask === 'live' ? measureLive() : measure()
}

function measure() {
  const spaces = v8.getHeapSpaceStatistics()
  const sumMb = (pattern) =>
    spaces.reduce((sum, space) => sum + (pattern.test(space.space_name) ? space.physical_space_size / 1e6 : 0), 0)
  return {
    youngMb: sumMb(/^new_/),
    oldMb: sumMb(/^(old|large_object)_/),
    codeMb: sumMb(/^(code|trusted)_/),
    wasmMb: memories.reduce((sum, memory) => sum + (memory.deref()?.buffer.byteLength ?? 0) / 1e6, 0),
    buffersMb: process.memoryUsage().arrayBuffers / 1e6,
  }
}

if (isMainThread && process.argv.includes('run')) {
  WebAssembly.Instance = class extends WebAssembly.Instance {
    constructor(...args) {
      super(...args)
      if (this.exports.memory !== undefined) memories.push(new WeakRef(this.exports.memory))
    }
  }
  if (LOAD > 1) shortenTimers()
  createServer((socket) => socket.once('data', (question) => socket.end(JSON.stringify(answer(JSON.parse(question))))))
    .listen(join(process.env.BENCH_PROBES, String(process.pid)))
    .unref()
}
