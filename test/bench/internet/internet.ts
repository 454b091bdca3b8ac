import { missingRequirements } from '../../internet/harness/index.ts'
import type { Bench, Report } from '../figure.ts'
import { farFetch } from './internet-fetch.ts'
import { homes } from './internet-homes.ts'
import { slowPeers } from './internet-memory.ts'
import { distantWrites } from './internet-writes.ts'

/** Real nodes on public hosts and behind home routers, in network namespaces that have no link to any other network. */
export const benchInternet: Bench = async (peers) => {
  const missing = missingRequirements()
  if (missing.length > 0) return { figures: [], remarks: [`Not measured. ${missing.join(' ')}`] }
  const reports: Report[] = []
  for (const measure of [homes, farFetch, distantWrites, slowPeers]) reports.push(await measure(peers))
  return { figures: reports.flatMap(({ figures }) => figures), remarks: reports.flatMap(({ remarks }) => remarks) }
}
