import { kairos } from '../../../../protocols/shared/advice.ts'
import { narrowTable } from '../../../base/cli/narrow.ts'
import { humanSize, list, table } from '../../../base/cli/text.ts'
import { sizeOf } from './manifest.ts'
import type { HistoryDocument, ModelDocument, ModelRow, PsDocument } from './schemas.ts'

const ENGINES: Record<string, string> = { gguf: 'llama-server', onnx: 'ONNX Runtime', piper: 'espeak-ng' }
const sizeText = (size: number | null): string => (size === null ? '-' : humanSize(size))

export function modelsText({ models }: { models: ModelRow[] }, width: number | undefined): string {
  if (models.length === 0) return `The cell has no models. Add one with ${kairos('model pull OWNER/MODEL')}.`
  const rows = models.map(({ name, task, format, quantisation, size, cid }) => [
    name,
    task ?? '-',
    format ?? '-',
    quantisation ?? '-',
    sizeText(size),
    cid ?? 'unverified',
  ])
  return narrowTable(['NAME', 'TASK', 'FORMAT', 'QUANTISATION', 'SIZE', 'CID'], rows, width, {
    ids: ['CID'],
    drop: ['QUANTISATION'],
  })
}

export function modelText({ name, cid, manifest, keep, holders }: ModelDocument, width: number | undefined): string {
  const { format, task, source, revision, licence, quantisation, context, parent } = manifest
  const facts = {
    name,
    cid,
    format,
    task,
    source,
    revision,
    licence,
    quantisation,
    parent,
    context: context && `${context} tokens`,
    size: humanSize(sizeOf(manifest)),
    'allocated to': holders.join(', '),
    keeps: keep && `${keep} earlier ${keep === 1 ? 'version' : 'versions'}`,
  }
  const known = Object.entries(facts).flatMap(([label, value]): [string, string][] =>
    value ? [[label, `${value}`]] : [],
  )
  const files = Object.entries(manifest.files).map(([path, { size, sha256 }]) => [path, humanSize(size), sha256])
  return `${list(known, width)}\n${narrowTable(['FILE', 'SIZE', 'SHA-256'], files, width, { ids: ['SHA-256'] })}`
}

export function historyText({ versions }: HistoryDocument, width: number | undefined): string {
  const rows = versions.map(({ cid, time, by, size, quantisation, revision, isPinned }) => [
    cid,
    time,
    by,
    sizeText(size),
    quantisation ?? '-',
    revision?.slice(0, 8) ?? '-',
    isPinned ? 'yes' : 'no',
  ])
  const header = ['CID', 'ADDED', 'BY', 'SIZE', 'QUANTISATION', 'REVISION', 'PINNED']
  return narrowTable(header, rows, width, { ids: ['CID'], drop: ['REVISION', 'BY', 'QUANTISATION'] })
}

export function psText({ members, silent }: PsDocument): string {
  const nodes = members.map(({ node, formats, served, freeBytes }) => {
    const servers = new Set(served.map(({ server }) => `${server} (unverified)`))
    return [
      node,
      [...formats.map((format) => ENGINES[format] ?? format), ...servers].join(', ') || 'none',
      humanSize(freeBytes),
    ]
  })
  const loaded = members.flatMap(({ node, loaded: models }) =>
    models.map(({ name, state, bytes, running, waiting }) => [
      name,
      node,
      state,
      humanSize(bytes),
      `${running}`,
      `${waiting}`,
    ]),
  )
  const engines = table(
    ['NODE', 'ENGINES', 'FREE MEMORY'],
    [...nodes, ...silent.map((node) => [node, 'no answer', '-'])],
  )
  if (loaded.length === 0) return `${engines}\nNo model is loaded.`
  return `${engines}\n${table(['MODEL', 'NODE', 'STATE', 'SIZE', 'RUNNING', 'WAITING'], loaded)}`
}
