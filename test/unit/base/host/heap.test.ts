import { execFileSync } from 'node:child_process'
import { expect } from 'chai'
import { inFull } from '../../../helpers/in-full.ts'

const HEAP = new URL('../../../../node/base/host/heap.ts', import.meta.url).href

describe('the heap', () => {
  inFull.it('has its young objects collected after each 4 MiB of buffers', () => {
    const program = `
      import { countBuffers } from '${HEAP}'
      import { ownProcess } from '${new URL('own-process.ts', HEAP).href}'
      ownProcess()
      for (let i = 0; i < 4096; i++) countBuffers(Buffer.alloc(65536).length)`
    const trace = execFileSync(process.execPath, ['--trace-gc', '--input-type=module', '-e', program], {
      encoding: 'utf8',
    })
    expect(trace.match(/Scavenge.*testing/g)).to.have.length.within(60, 64)
  })

  inFull.it('may double from the first second of a transfer until its end, although the process seems calm', () => {
    const program = `
      import v8 from 'node:v8'
      import { countBuffers, fitHeapToLoad } from '${HEAP}'
      import { ownProcess } from '${new URL('own-process.ts', HEAP).href}'
      let now = 0, percent
      performance.now = () => now
      process.cpuUsage = () => ({ user: 0, system: 0 })
      globalThis.gc = () => {}
      v8.setFlagsFromString = (flag) => (percent = /growing-percent=(.*)/.exec(flag)?.[1] ?? percent)
      ownProcess()
      const check = fitHeapToLoad()
      const pass = () => countBuffers(4 * 2 ** 20)
      for (const [ms, step] of [[1000, check], [5000, pass], [5000, pass], [100, pass], [500, check], [1000, check]]) {
        now += ms
        step()
        console.log(percent)
      }`
    const percents = execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' })
    expect(percents).to.equal('20\n20\n20\n100\n100\n20\n')
  })

  inFull.it('shrinks once when a process that has grown stays calm', () => {
    const program = `
      import { fitHeapToLoad } from '${HEAP}'
      let now = 0, worked = 0, collections = 0
      performance.now = () => now
      process.cpuUsage = () => ({ user: worked, system: 0 })
      process.memoryUsage.rss = () => 1e8 + worked
      globalThis.gc = () => collections++
      const check = fitHeapToLoad()
      for (const [seconds, microseconds] of [[300, 0], [300, 900_000], [15, 0], [300, 0]]) {
        for (let turn = 0; turn < seconds; turn++) check((now += 1000), (worked += microseconds))
        console.log(collections)
      }`
    const counts = execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' })
    expect(counts).to.equal('0\n0\n0\n1\n')
  })

  inFull.it('keeps a task of nextTick alive through a shrink, but nothing that later tasks hold', () => {
    const program = `
      import { createHook } from 'node:async_hooks'
      import { keepTickShape, shrinkHeap } from '${HEAP}'
      const tasks = []
      const hook = createHook({ init: (id, type, trigger, task) => tasks.push(new WeakRef(task)) }).enable()
      keepTickShape()
      process.nextTick(() => {})
      hook.disable()
      setTimeout(() => {
        shrinkHeap()
        console.log(tasks.map((task) => task.deref() !== undefined).join())
      })`
    const alive = execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' })
    expect(alive).to.equal('true,false\n')
  })

  inFull.it('does not shrink while the process gives beats', () => {
    const program = `
      import { fitHeapToLoad } from '${HEAP}'
      import { Beats } from '${new URL('../../sensing/signals/acting/beats.ts', HEAP).href}'
      let now = 0, collections = 0, rhythm
      performance.now = () => now
      process.cpuUsage = () => ({ user: 0, system: 0 })
      process.memoryUsage.rss = () => now > 0 ? 2e8 : 1e8
      globalThis.gc = () => collections++
      const check = fitHeapToLoad()
      const beats = new Beats({ nowS: () => now / 1000, rhythm: () => rhythm, onBeat() {} })
      for (rhythm of [{ motion: { timeS: 0, turns: 0, hertz: 1 }, rhythmHz: 1 }, undefined]) {
        for (let turn = 0; turn < 300; turn++) check((now += 1000), beats.update())
        console.log(collections)
      }`
    const counts = execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' })
    expect(counts).to.equal('0\n1\n')
  })

  inFull.it(
    'grows its young generation beyond 8 MiB only while the process has work, even if it gets no CPU time',
    () => {
      const program = `
      import v8 from 'node:v8'
      import { fitHeapToLoad } from '${HEAP}'
      let now = 0, worked = 0
      performance.now = () => now
      performance.eventLoopUtilization = () => ({ active: worked / 1000 })
      process.cpuUsage = () => ({ user: 0, system: 0 })
      const check = fitHeapToLoad()
      const kept = []
      for (const microseconds of [250_000, 480_000]) {
        for (let turn = 0; turn < 500; turn++) {
          kept[turn % 100] = new Array(12_000).fill(turn)
          worked += microseconds
          now += 500
          check()
        }
        // The young generation overflows while V8 marks the whole heap.
        gc()
        const half = v8.getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')
        console.log((half.space_used_size + half.space_available_size) / 2 ** 19)
      }`
      const sizes = execFileSync(process.execPath, ['--expose-gc', '--input-type=module', '-e', program], {
        encoding: 'utf8',
      })
      const [calm, busy] = sizes.split('\n').map(Number)
      expect(calm).to.be.at.most(9)
      expect(busy).to.be.above(24)
    },
  )
})
