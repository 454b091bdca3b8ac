import { html, type TemplateResult } from 'lit'

const SHEET = 'M6 3h8l5 5v13H6zM14 3v5h5'
const FOLDER = 'M3 5h7l2 3h9v11H3z'

const PATHS = {
  folder: FOLDER,
  private: `${FOLDER}M10 13.5h4v3h-4zM10.8 13.5v-1a1.2 1.2 0 0 1 2.4 0v1`,
  file: SHEET,
  text: `${SHEET}M9 13h7M9 17h5`,
  document: `${SHEET}M9 11h2M9 14h7M9 17h7`,
  code: 'M8 8l-4 4 4 4M16 8l4 4-4 4M13.5 5l-3 14',
  table: 'M4 5h16v14H4zM4 10h16M4 14.5h16M10 5v14',
  image: 'M4 5h16v14H4zM4 16l5-5 4 4 2-2 5 5M15.5 9h.01',
  audio: 'M9 17V6l10-2v11M9 17a2.5 2.5 0 1 1-5 0 2.5 2.5 0 0 1 5 0M19 15a2.5 2.5 0 1 1-5 0 2.5 2.5 0 0 1 5 0',
  video: 'M3 5h18v14H3zM10 9l5 3-5 3z',
  archive: 'M3 5h18v4H3zM5 9v11h14V9M10 13h4',
  link: 'M5 19v-5a5 5 0 0 1 5-5h9M15 5l4 4-4 4',
  glyph: 'M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18M12 8a4 4 0 1 0 0 8 4 4 0 0 0 0-8',
  event: 'M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18M12 7v5l3 2',
  data: 'M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9',
  download: 'M12 4v11M7.5 10.5 12 15l4.5-4.5M5 19h14',
  upload: 'M12 15V4M7.5 8.5 12 4l4.5 4.5M5 19h14',
  trash: 'M5 7h14M10 7V4h4v3M7 7l1 13h8l1-13',
  back: 'M15 5l-7 7 7 7',
  phone: 'M8 3h8a1 1 0 0 1 1 1v16a1 1 0 0 1-1 1H8a1 1 0 0 1-1-1V4a1 1 0 0 1 1-1M11 18h2',
  machine: 'M5 6h14v9H5zM3 19h18',
  signal: 'M3 12h3l3-7 5 14 3-7h4',
  done: 'M5 13l4.5 4.5L19 7',
}

export type Icon = keyof typeof PATHS

/** An icon only decorates, so words must stand beside it. */
export function icon(name: Icon): TemplateResult {
  return html`<svg class="icon icon-${name}" viewBox="0 0 24 24" aria-hidden="true"><path d=${PATHS[name]} /></svg>`
}
