import { execFileSync } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { createReadStream, existsSync } from 'node:fs'
import { appendFile, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { eventually } from '../../helpers/processes.ts'
import { household, type Household } from '../../internet/harness/household.ts'
import { withInternet, type Host, type Internet } from '../../internet/harness/index.ts'
import { throttle } from '../../internet/harness/paths.ts'
import { quantile, type Figure, type Report } from '../figure.ts'
import { bareBrowserOn, type BareBrowser } from './bare-browser.ts'

const FILES = 100
const VISITS = Number(process.env.BENCH_VISITS ?? 3)
const MEGABYTES = Number(process.env.BENCH_MB ?? 500)
const MEGABITS = 10
const SLOWER = 4
const RUN_MS = 10
const SAMPLE_MS = 250

/** Chromium with a phone's screen, behind a router: how soon it lists a folder, and what a large file costs. */
export function benchPhone(): Promise<Report> {
  return withInternet(async (internet) => {
    const home = await household(internet, async (directory) => {
      for (let index = 0; index < FILES; index++) await writeFile(join(directory, `${index}.jpg`), randomBytes(1000))
    })
    const seconds: number[] = []
    for (let visit = 0; visit < VISITS; visit++) seconds.push(await firstList(home, await internet.home(`new${visit}`)))
    const name = 'from the code’s address to the list of files'
    return {
      figures: [
        { name, value: quantile(seconds, 0.5), unit: 's', target: '≤ 10' },
        ...(await largeFile(internet, home)),
      ],
      remarks: [
        `Chromium on Linux runs behind one router, and the inviting node behind another. The time is the median of ${VISITS} new browsers that join a folder of ${FILES} files, at ${MEGABITS} Mbit/s each way. All of the browser's processes are stopped for ${SLOWER - 1} of every ${SLOWER} parts of the time, because Chromium's own throttle spares workers. The file of ${MEGABYTES} MB moves without these limits. Memory is the peak of the anonymous and shared memory of all the browser's processes (PSS), above its level with the list shown.`,
      ],
    }
  })
}

const pidsOn = (host: Host): number[] =>
  execFileSync('ip', ['netns', 'pids', host.id], { encoding: 'utf8' }).split('\n').filter(Boolean).map(Number)

async function joinWith(browser: BareBrowser, url: string): Promise<void> {
  const { errorText } = await browser.send('Page.navigate', { url })
  if (errorText !== undefined) throw new Error(`the page did not load: ${errorText}`)
  await browser.find('button.main', 'Join', '.click()')
  await browser.find('button.entry', '0.jpg')
}

/** Runs `work`, and repeats `step` until the work has ended. @returns the seconds that the work took */
async function during(work: () => Promise<unknown>, step: () => Promise<unknown>): Promise<number> {
  const ended = new AbortController()
  const stepping = (async () => {
    while (!ended.signal.aborted) await step()
  })()
  const from = performance.now()
  try {
    await work()
    return (performance.now() - from) / 1000
  } finally {
    ended.abort()
    await stepping
  }
}

async function firstList(home: Household, phone: Awaited<ReturnType<Internet['home']>>): Promise<number> {
  const [url, browser] = [await home.invite(), await bareBrowserOn(phone, home.spki)]
  try {
    await throttle(phone, MEGABITS)
    await phone.router.sh(`tc qdisc replace dev switch root tbf rate ${MEGABITS}mbit burst 32k latency 2s`)
    return await during(
      () => joinWith(browser, url),
      async () => {
        process.kill(-browser.group, 'SIGSTOP')
        await delay(RUN_MS * (SLOWER - 1))
        process.kill(-browser.group, 'SIGCONT')
        await delay(RUN_MS)
      },
    )
  } finally {
    await browser.close()
  }
}

async function memoryMb(host: Host): Promise<number> {
  const read = (pid: number) => readFile(`/proc/${pid}/smaps_rollup`, 'latin1').catch(() => '')
  const text = (await Promise.all(pidsOn(host).map(read))).join('')
  return [...text.matchAll(/^Pss_(?:Anon|Shmem):\s+(\d+)/gm)].reduce((sum, [, kib]) => sum + Number(kib) * 1024e-6, 0)
}

async function hashOf(path: string): Promise<string> {
  const hash = createHash('sha256')
  for await (const chunk of createReadStream(path)) hash.update(chunk)
  return hash.digest('hex')
}

async function largeFile(internet: Internet, home: Household): Promise<Figure[]> {
  const [phone, path] = [await internet.home('phone'), join(internet.directory, '00.bin')]
  for (let count = 0; count < MEGABYTES; count++) await appendFile(path, randomBytes(1_000_000))
  const browser = await bareBrowserOn(phone, home.spki)
  try {
    await joinWith(browser, await home.invite())
    await browser.send('Runtime.evaluate', { expression: 'navigator.serviceWorker.ready', awaitPromise: true })
    await home.desk.did(['folder', 'pause', 'photos'])
    const before = await memoryMb(phone)
    const measure = async (name: string, work: () => Promise<unknown>): Promise<Figure[]> => {
      let peak = 0
      const seconds = await during(work, async () => {
        peak = Math.max(peak, await memoryMb(phone))
        await delay(SAMPLE_MS)
      })
      return [
        { name: `${name}: more memory`, value: peak - before, unit: 'MB', target: '≤ 200' },
        { name: `${name}: time`, value: seconds, unit: 's' },
      ]
    }
    const up = await measure('upload', async () => {
      await browser.send('DOM.setFileInputFiles', {
        objectId: await browser.find('input[type=file]', ''),
        files: [path],
      })
      await browser.find('small', 'Saved at home')
    })
    const saved = join(phone.path, '00.bin')
    const down = await measure('download', async () => {
      await browser.find('button.entry', '00.bin', '.click()')
      await browser.find('dialog button', 'Download', '.click()')
      await eventually('the file is saved', () => existsSync(saved), 1_800_000)
    })
    if ((await hashOf(saved)) !== (await hashOf(path))) throw new Error('the download differs from the upload')
    return [...up, ...down]
  } finally {
    await browser.close()
  }
}
