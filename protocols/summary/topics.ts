/** The gossip topics of reports and summaries (spec.md). */
export function summaryTopics(meshId: string, cell: string): { reports: string; signing: string; summaries: string } {
  return {
    reports: `/kairos/cell-reports/1/${meshId}/${cell}`,
    signing: `/kairos/cell-signing/1/${meshId}/${cell}`,
    summaries: `/kairos/summary/1/${meshId}`,
  }
}
