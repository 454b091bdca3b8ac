import type { QueryDeclaration } from '../../base/host/query-topic.ts'

export const QUERIES: Record<string, QueryDeclaration> = {
  host: {
    need: ['status.read'],
    columns: [
      ['DISK', 5, 'disk.usedPercent'],
      ['FREE', 9, 'disk.freeBytes'],
      ['STORE', 9, 'store.usedBytes'],
      ['QUOTA', 9, 'store.quotaBytes'],
      ['MEMORY', 7, 'memory.usedPercent'],
      ['LOAD', 6, 'load.oneMinute'],
      ['UPTIME', 8, 'uptimeSeconds'],
      ['SYSTEM', 0, 'system.name'],
    ],
    moreColumns: [
      ['DISK SIZE', 10, 'disk.totalBytes'],
      ['QUOTA USED', 11, 'store.usedPercent'],
      ['MEMORY SIZE', 12, 'memory.totalBytes'],
      ['MEMORY FREE', 12, 'memory.freeBytes'],
      ['RSS', 9, 'memory.rssBytes'],
      ['LOAD5', 6, 'load.fiveMinutes'],
      ['LOAD15', 7, 'load.fifteenMinutes'],
      ['CPUS', 5, 'system.cpus'],
      ['KERNEL', 24, 'system.release'],
      ['SYSTEM UPTIME', 14, 'system.uptimeSeconds'],
      ['ROLE', 8, 'role'],
      ['CELL', 10, 'cell'],
      ['VERSION', 9, 'version'],
    ],
  },
  doctor: {
    need: ['status.read'],
    columns: [
      ['VERDICT', 8, 'verdict'],
      ['CHECK', 18, 'check'],
      ['MESSAGE', 0, 'message'],
    ],
    moreColumns: [
      ['OK', 4, 'ok'],
      ['REMEDY', 0, 'remedy'],
    ],
  },
  block: {
    need: ['content.read'],
    params: ['cid'],
    columns: [
      ['SIZE', 10, 'sizeBytes'],
      ['PINNED', 7, 'isPinned'],
      ['CID', 0, 'cid'],
    ],
  },
}
