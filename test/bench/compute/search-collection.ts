import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'

/** A test collection of information retrieval. Only queries with a relevant document are kept. */
export interface Collection {
  documents: Map<string, string>
  queries: { text: string; relevant: Set<string> }[]
}

type Judgement = [query: string, document: string]

const linesOf = (text: string): string[] => text.split(/\r?\n/).filter((line) => line.trim() !== '')
const plain = (id: string): string => id.replace(/^0+(?=\d)/, '')

/**
 * Reads a folder in the form of BEIR (`corpus.jsonl`, `queries.jsonl` and `qrels/test.tsv`), or in that of SMART, which
 * Cranfield, CISI, CACM and MED have: two files of records that begin with `.I`, and a file of judgements.
 */
export function readCollection(folder: string): Collection {
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8')
  if (existsSync(join(folder, 'corpus.jsonl'))) {
    const records = (name: string) =>
      new Map(
        linesOf(read(name))
          .map((line) => JSON.parse(line))
          .map(({ _id, title = '', text }) => [plain(String(_id)), `${title}\n${text}`.trim()]),
      )
    const judgements = ['qrels/test.tsv', 'qrels.tsv', 'test.tsv'].find((name) => existsSync(join(folder, name)))
    return joined(records('corpus.jsonl'), records('queries.jsonl'), judgementsIn(read(judgements ?? 'qrels/test.tsv')))
  }
  const names = readdirSync(folder).filter((name) => statSync(join(folder, name)).isFile())
  const [documents, queries] = names
    .map(read)
    .filter((text) => /^\s*\.I\s/.test(text))
    .sort((a, b) => b.length - a.length)
    .map(smartRecords)
  const judgements = names.find((name) => /rel/i.test(name))
  if (queries === undefined || judgements === undefined)
    throw new Error(`${folder} holds neither a BEIR collection nor SMART documents, queries and judgements`)
  return joined(documents, queries, judgementsIn(read(judgements)))
}

/** Keeps the title and the text of each record. */
function smartRecords(text: string): Map<string, string> {
  const records = text.split(/^\.I\s+/m).slice(1)
  return new Map(
    records.map((record) => {
      const [id, ...fields] = record.split(/^\.(?=[A-Z][ \t\r]*$)/m)
      const [title, body] = ['T', 'W'].map((tag) =>
        fields
          .filter((field) => field.startsWith(tag))
          .map((field) => field.slice(1).trim())
          .join('\n'),
      )
      return [plain(id.trim()), body.startsWith(title) ? body : `${title}\n${body}`]
    }),
  )
}

/** Accepts `QUERY DOCUMENT GRADE`, TREC's `QUERY 0 DOCUMENT GRADE`, and SMART's `QUERY DOCUMENT 0 0`. */
function judgementsIn(text: string): Judgement[] {
  const rows = linesOf(text).map((line) => line.trim().split(/\s+/))
  const isTrec = rows.every((row) => row.length === 4 && /^Q?0$/.test(row[1]))
  const graded = rows.map((row) => (isTrec ? [row[0], row[2], row[3]] : row))
  const hasGrades = graded.some(([, , grade]) => Number(grade) > 0)
  return graded.filter(([, , grade]) => !hasGrades || Number(grade) > 0).map(([query, id]) => [plain(query), plain(id)])
}

/** If the judgements name queries that do not exist, they number the queries by position. */
function joined(documents: Map<string, string>, queries: Map<string, string>, judgements: Judgement[]): Collection {
  const byQuery = Map.groupBy(judgements, ([query]) => query)
  const isByPosition = [...byQuery.keys()].some((id) => !queries.has(id))
  const judged = [...queries].map(([id, text], at) => ({
    text,
    relevant: new Set(byQuery.get(isByPosition ? String(at + 1) : id)?.map(([, document]) => document)),
  }))
  return { documents, queries: judged.filter(({ relevant }) => relevant.size > 0) }
}

/** The normalised discounted cumulative gain of the first ten, with binary relevance. */
export function ndcgAt10(found: readonly string[], relevant: ReadonlySet<string>): number {
  const gainOf = (hits: boolean[]) =>
    hits.slice(0, 10).reduce((sum, hit, at) => sum + Number(hit) / Math.log2(at + 2), 0)
  return gainOf(found.map((id) => relevant.has(id))) / gainOf(Array(relevant.size).fill(true))
}
