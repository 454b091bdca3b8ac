// Plays the job on its standard input, and writes the outcome to descriptor 3. A simulated system needs a whole process.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { boot } from '../system/index.ts'
import { Play } from './play.ts'

const { script, isVerbose, keepsFiles, ...plan } = JSON.parse(readFileSync(0, 'utf8'))
const features = []
for (const file of readdirSync(new URL('features', import.meta.url)).sort())
  features.push((await import(`./features/${file}`)).createFeature)

const system = await boot({ seed: plan.seed, program: script })
const log = (line: string): void => void (isVerbose && writeFileSync(1, `${line}\n`))
const outcome = await new Play(system, plan, features, log).run().then(
  (played) => ({ ...played, digest: system.digest(), virtualS: system.nowMs / 1000 }),
  (error) => ({
    error: error instanceof RangeError ? error.message : error.stack,
    isUsage: error instanceof RangeError,
  }),
)
const kept = system.close({ keep: keepsFiles })
if (kept !== undefined) writeFileSync(1, `The disks are kept in ${kept}.\n`)
const { userCPUTime, systemCPUTime } = process.resourceUsage()
writeFileSync(3, JSON.stringify({ ...outcome, cpuS: (userCPUTime + systemCPUTime) / 1e6 }))
process.exit(0)
