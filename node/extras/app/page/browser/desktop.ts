import { html, nothing, type TemplateResult } from 'lit'
import { ApiError } from './api.ts'
import { t } from './words.ts'

/** All that the desktop application lets the page do on the machine. */
interface Desktop {
  chooseFolder(): Promise<string | null>
  reveal(path: string): Promise<void>
}

const desktop = (): Desktop | undefined => (globalThis as { kairosDesktop?: Desktop }).kairosDesktop

/** Runs work and shows its error, as `Action` does. */
interface ActionRunner {
  run(work: () => Promise<unknown>): Promise<unknown>
}

/** Only the desktop application has this button. */
export function revealButton(path: string, doing: ActionRunner): TemplateResult | typeof nothing {
  if (desktop() === undefined) return nothing
  const explain = (): never => {
    throw new ApiError('E_INTERNAL', t('No file manager could show {0}. Open this path yourself.', path))
  }
  return html`<button @click=${() => doing.run(() => desktop()!.reveal(path).catch(explain))}>
    ${t('Show in the file manager')}
  </button>`
}

/** The field `directory` of a form. A browser cannot learn a path, so only the desktop application offers a chooser. */
export function directoryField(label: string, doing: ActionRunner): TemplateResult {
  const choose = ({ target }: Event) => {
    const input = (target as HTMLElement).parentElement!.querySelector('input')!
    return doing.run(async () => (input.value = (await desktop()!.chooseFolder()) ?? input.value))
  }
  return html`<div class="line">
      <label class="field">${label} <input name="directory" required maxlength="4096" spellcheck="false" /></label>
      ${desktop() === undefined ? nothing : html`<button type="button" @click=${choose}>${t('Choose…')}</button>`}
    </div>
    ${desktop() === undefined ? html`<p class="quiet">${t('Give the whole path on the machine that runs the node, such as /home/ada/Photos.')}</p>` : nothing}`
}
