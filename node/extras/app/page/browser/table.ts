import { html, type TemplateResult } from 'lit'

/**
 * A table that scrolls sideways if the window is too narrow. The first cell of a row names it.
 *
 * @param wide - the titles of the columns that a phone leaves out
 */
export function tableOf(titles: string[], rows: unknown[][], wide: string[] = []): TemplateResult {
  const classes = titles.map((title) => (wide.includes(title) ? 'wide' : ''))
  return html`<div class="scrolls" tabindex="0">
    <table>
      <thead>
        <tr>
          ${titles.map((title, at) => html`<th scope="col" class=${classes[at]}>${title}</th>`)}
        </tr>
      </thead>
      <tbody>
        ${rows.map(
          ([name, ...cells]) =>
            html`<tr>
              <th scope="row">${name}</th>
              ${cells.map((cell, at) => html`<td class=${classes[at + 1]}>${cell}</td>`)}
            </tr>`,
        )}
      </tbody>
    </table>
  </div>`
}
