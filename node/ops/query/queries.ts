import { READERS, MEMBERS, YES_OR_NO, type QueryDeclaration } from '../../base/host/query-topic.ts'

export const QUERIES: Record<string, QueryDeclaration> = {
  host: {
    openTo: MEMBERS,
    need: ['status.read'],
    columns: [
      ['DISK', 6, 'disk.usedPercent'],
      ['FREE', 9, 'disk.freeBytes'],
      ['STORE', 9, 'store.usedBytes'],
      ['QUOTA', 9, 'store.quotaBytes'],
      ['MEMORY', 7, 'memory.usedPercent'],
      ['LOAD', 6, 'load.oneMinute', 'number'],
      ['UPTIME', 8, 'uptimeSeconds'],
      ['SYSTEM', 0, 'system.name', 'words'],
    ],
    moreColumns: [
      ['DISK SIZE', 10, 'disk.totalBytes'],
      ['QUOTA USED', 11, 'store.usedPercent'],
      ['MEMORY SIZE', 12, 'memory.totalBytes'],
      ['MEMORY FREE', 12, 'memory.freeBytes'],
      ['RSS', 9, 'memory.rssBytes'],
      ['LOAD5', 6, 'load.fiveMinutes', 'number'],
      ['LOAD15', 7, 'load.fifteenMinutes', 'number'],
      ['CPUS', 5, 'system.cpus', 'number'],
      ['KERNEL', 24, 'system.release'],
      ['SYSTEM UPTIME', 14, 'system.uptimeSeconds'],
      ['ROLE', 8, 'role', MEMBERS],
      ['CELL', 10, 'cell'],
      ['VERSION', 9, 'version'],
    ],
  },
  doctor: {
    openTo: MEMBERS,
    need: ['status.read'],
    columns: [
      ['VERDICT', 8, 'verdict', ['ok', 'note', 'warn', 'bad']],
      ['CHECK', 18, 'check', 'words'],
      ['MESSAGE', 0, 'message'],
    ],
    moreColumns: [
      ['OK', 4, 'ok', YES_OR_NO],
      ['REMEDY', 0, 'remedy'],
    ],
  },
  labels: {
    openTo: MEMBERS,
    need: ['status.read'],
    columns: [
      ['ITS NAME', 12, 'name'],
      ['KEY', 16, 'key'],
      ['VALUE', 0, 'value'],
    ],
    moreColumns: [['PEER', 53, 'peerId']],
  },
  block: {
    openTo: READERS,
    need: ['content.read'],
    params: ['cid'],
    columns: [
      ['SIZE', 10, 'sizeBytes'],
      ['PINNED', 7, 'isPinned', YES_OR_NO],
      ['CID', 0, 'cid'],
    ],
  },
}
