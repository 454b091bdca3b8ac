// The soak loads this file into each node. It tells whoever connects to its socket what the process's memory holds.
const { createServer } = require('node:net')
const { join } = require('node:path')
const v8 = require('node:v8')
const { isMainThread } = require('node:worker_threads')

const memories = []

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
  createServer((socket) => socket.end(JSON.stringify(measure())))
    .listen(join(process.env.BENCH_PROBES, String(process.pid)))
    .unref()
}
