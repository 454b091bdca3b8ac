// The questions that operators ask first. Other operators, limited members and tokens learn no path, and no text of a check.
import os from 'node:os'
import { kairos } from '../../../protocols/shared/advice.ts'
import { isCid, parseCid } from '../../../protocols/shared/content-path.ts'
import { measureDisk } from '../../base/system/disk-space.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { counted } from '../../base/cli/text.ts'
import { good, type Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { QueryAsker, QueryAnswer } from '../../base/host/query-topic.ts'
import { labelsAt, listOwnRoster } from '../../mesh/cell/index.ts'

/** The checks read the disk, so questions that follow each other closely share one run. */
const CHECKS_SHARED_MS = 1000
const WITHHELD = 'only the owners of nodes in the same cell can see the details'
/** With this parameter, a node asks for no more than another operator is told. */
export const BRIEF = 'brief'

type Node = Pick<NodeContext, 'membership' | 'operations' | 'paths' | 'content' | 'cellState'>

export function createAnswers(node: Node): Record<string, QueryAnswer> {
  const startedMs = performance.now()
  let last: { endedMs: number; findings: Promise<Finding[]> } | undefined
  const examine = (): Promise<Finding[]> => {
    if (last !== undefined && performance.now() - last.endedMs < CHECKS_SHARED_MS) return last.findings
    const run = { endedMs: Infinity, findings: findingsOf(node).finally(() => (run.endedMs = performance.now())) }
    last = run
    return run.findings
  }
  const answer = (rows: (isOwn: boolean, cid: unknown, asker: QueryAsker) => Promise<unknown[]>): QueryAnswer =>
    async function* ({ cid, [BRIEF]: brief }, asker) {
      const isOwn = brief === undefined && asker.isOutsider !== true
      yield* await rows(isOwn, cid, asker).catch((cause: unknown) => {
        // The message of a failed system call names its path.
        throw isOwn ? cause : new CodedError(codeOf(cause), `the node could not answer; ${WITHHELD}`, { cause })
      })
    }
  return {
    host: answer(async () => [await hostOf(node, (performance.now() - startedMs) / 1000)]),
    doctor: answer(async (isOwn) => doctorRows(await examine(), isOwn)),
    labels: answer(async () => labelRows(node)),
    block: answer((isOwn, cid, asker) => blockRows(node, String(cid), isOwn, asker)),
  }
}

/** A full node answers for all nodes of its cell, because no other role knows labels. */
function labelRows(node: Node): object[] {
  if (node.cellState === undefined) return []
  const { tree } = node.cellState
  return [node.membership.self, ...listOwnRoster(node)].flatMap(({ peerId, name }) =>
    Array.from(labelsAt(tree, peerId), ([key, value]) => ({ peerId, name, key, value })),
  )
}

function percent(used: number, total: number): number {
  return total === 0 ? 0 : Math.round((1000 * used) / total) / 10
}

/** The disk of the blocks. A relay has no such directory. The share is that of `df`, which leaves out reserved space. */
async function diskOf({ paths }: Node) {
  const { free, used, total } = await measureDisk(paths.blocks).catch(() => measureDisk(paths.data))
  return { totalBytes: total, freeBytes: free, usedPercent: percent(used, used + free) }
}

async function hostOf(node: Node, uptimeSeconds: number) {
  const { role, cell } = node.membership.self
  const [disk, { usedBytes, quotaBytes }] = await Promise.all([diskOf(node), node.content.usage()])
  // A container may have less memory than its machine.
  const totalBytes = Math.min(os.totalmem(), process.constrainedMemory() || Infinity)
  const freeBytes = Math.min(totalBytes, process.availableMemory())
  const rssBytes = process.memoryUsage.rss()
  const [oneMinute, fiveMinutes, fifteenMinutes] = os.loadavg()
  return {
    role,
    cell,
    version: node.operations.version().version,
    uptimeSeconds,
    disk,
    store: { usedBytes, quotaBytes, usedPercent: percent(usedBytes, quotaBytes) },
    memory: { totalBytes, freeBytes, usedPercent: percent(totalBytes - freeBytes, totalBytes), rssBytes },
    // Windows has no load average, and reports zeros.
    load: process.platform === 'win32' ? null : { oneMinute, fiveMinutes, fifteenMinutes },
    system: {
      name: `${process.platform}/${process.arch}`,
      release: os.release(),
      cpus: os.availableParallelism(),
      uptimeSeconds: os.uptime(),
    },
  }
}

/** `kairos doctor` also looks at the node's files from outside, so those checks are added here. */
async function findingsOf({ operations, paths }: Node): Promise<Finding[]> {
  const { examineOwnFiles } = await import('../status/index.ts')
  return (await Promise.all([operations.doctor(), examineOwnFiles(paths)])).flat()
}

/** Returns a row for each problem, or one row that says that there is none. */
export function doctorRows(findings: readonly Finding[], isOwn: boolean): object[] {
  const problems = findings.filter(({ ok, remedy }) => !ok || remedy !== undefined)
  if (problems.length === 0) return [{ verdict: 'ok', ...good('all', `${counted(findings.length, 'check')} passed`) }]
  return problems
    .sort((a, b) => Number(a.ok) - Number(b.ok))
    .map((finding) => {
      const { ok, check, isAdvice, waitsFor } = finding
      const verdict = ok ? (isAdvice || waitsFor ? 'note' : 'warn') : 'bad'
      if (isOwn) return { verdict, ...finding }
      // After its first word, the name of a check may have a name that the operator chose.
      return { verdict, check: /^[a-z-]+(?= |$)/i.exec(check)?.[0] ?? 'other', ok, message: WITHHELD }
    })
}

/** The block is read, but not fetched. A node that lacks it has no row, and neither has one that does not share it. */
async function blockRows(node: Node, text: string, isOwn: boolean, { peer }: QueryAsker): Promise<object[]> {
  if (!isCid(text))
    throw new CodedError('E_PARAMETER', 'the topic block needs a CID', { hint: kairos('query block CID[/path]', '') })
  const [{ content }, cid] = [node, parseCid(text)]
  if (peer !== undefined && !(await content.mayServe(`${peer}`, cid))) return []
  const sizeBytes = (await content.has(cid)) ? (await content.stored(cid, 'checksum'))?.byteLength : undefined
  if (sizeBytes === undefined) return []
  return [{ cid: cid.toString(), sizeBytes, ...(isOwn && { isPinned: await content.local.isPinned(cid) }) }]
}
