import { html, nothing, type TemplateResult } from 'lit'
import { breathText, parseBreath } from '../../../../../../records/glyphs/breath.ts'
import type { addGlyph, GlyphDocument, listGlyphs } from '../../../../../../records/glyphs/routes.ts'
import type { GlyphDraft } from '../../../../../../records/glyphs/schema.ts'
import type { Field } from '../../action.ts'
import { ApiError, list, post, queryOf, rowsIn, send } from '../../api.ts'
import { FormDialog } from '../../form-dialog.ts'
import { t } from '../../words.ts'

/** Writes a new glyph, or the next version of one. */
export class GlyphDialog extends FormDialog {
  readonly #before: GlyphDocument | undefined
  /** The version that a save replaces. It follows what somebody else has saved, once the person has been told. */
  #replaces: string | undefined
  readonly #saved: (cid: string) => void

  constructor(before: GlyphDocument | undefined, saved: (cid: string) => void) {
    super()
    this.#before = before
    this.#replaces = before?.cid
    this.#saved = saved
  }

  heading = (): string => (this.#before === undefined ? t('Write a glyph') : t('Change {0}', this.#before.glyph.name))

  protected fields(): TemplateResult {
    const { name, symbol, harmony, breath, frequency, guidance = '', media = [] } = this.#before?.glyph ?? {}
    const text = (key: string, label: string, value = '', example = '') =>
      html`<label class="field">
        ${label} <input name=${key} .value=${value} placeholder=${example || nothing} ?required=${key === 'name'} />
      </label>`
    return html`<div class="line">${text('name', t('Name'), name)} ${text('symbol', t('Symbol'), symbol, '○')}</div>
      ${text('breath', t('Seconds in, held, out and at rest'), breath && breathText(breath), '4-7-8')}
      <div class="line">
        ${text('harmony', t('Harmony'), harmony, t('calm'))}
        <label class="field">
          ${t('Tone in Hz')} <input name="frequency" type="number" step="any" .value=${String(frequency ?? '')} />
        </label>
      </div>
      <label class="field">
        ${t('Guidance, in Markdown')} <textarea name="guidance" rows="8" .value=${guidance} required></textarea>
      </label>
      <label class="field">${t('Pictures and other files')} <input name="media" type="file" multiple /></label>
      ${media.map(
        (file, at) =>
          html`<label class="choice"
            ><input type="checkbox" name="keep${at}" checked /> ${t('Keep {0}', file.name)}</label
          >`,
      )}
      <p class="quiet">${t('This node signs the glyph, and every member of the mesh can read it.')}</p>`
  }

  protected async save(field: Field): Promise<void> {
    const given = (name: string) => field(name).trim() || undefined
    const breath = parseBreath(given('breath') ?? '')
    if (breath === undefined && given('breath') !== undefined)
      throw new ApiError('E_INVALID_INPUT', t('A breath has two to four numbers, such as 5-5 or 4-7-8.'))
    // The fields that the form lacks stay as they are, such as languages.
    const {
      version: _,
      previous: _previous,
      author: _author,
      signature: _signature,
      ...kept
    } = this.#before?.glyph ?? {}
    const texts = ['name', 'symbol', 'harmony', 'guidance'].map((name) => [name, given(name)])
    const frequency = given('frequency') && Number(given('frequency'))
    const glyph = {
      ...kept,
      ...Object.fromEntries(texts),
      breath,
      frequency,
      media: await this.#media(field),
    } as GlyphDraft
    const added = await post<typeof addGlyph>('/api/v1/glyphs/add', { glyph, replaces: this.#replaces }).catch(
      async (error: ApiError) => {
        throw error.code === 'E_PIN_UNKNOWN' && this.#replaces !== undefined ? await this.#overtaken(error) : error
      },
    )
    this.#saved(added.cid)
  }

  async #overtaken({ code }: ApiError): Promise<ApiError> {
    const { name } = this.#before!.glyph
    const rows = await list<typeof listGlyphs>('/api/v1/glyphs', { name })
    this.#replaces = rows.find((row) => row.name === name)?.cid
    return new ApiError(
      code,
      t('Somebody has changed or removed this glyph meanwhile.'),
      this.#replaces === undefined
        ? t('Save again to add yours as a new glyph')
        : t('Save again to replace their version'),
    )
  }

  /** A chosen file replaces the one of the same name. The glyph's pin keeps the files, so they get no pins of their own. */
  async #media(field: Field): Promise<GlyphDraft['media']> {
    const chosen = [...this.querySelector<HTMLInputElement>('[name=media]')!.files!]
    const isReplaced = (name: string) => chosen.some((file) => file.name.toLowerCase() === name.toLowerCase())
    const media = this.#before?.glyph.media?.filter(({ name }, at) => field(`keep${at}`) && !isReplaced(name)) ?? []
    for (const file of chosen) {
      const init = { method: 'POST', headers: { 'content-type': 'application/octet-stream' }, body: file }
      const answer = await send(`/api/v1/add${queryOf({ name: file.name, pin: false })}`, init)
      const { cid } = rowsIn<{ cid?: string }>(await answer.text()).findLast((row) => row.cid)!
      media.push({ name: file.name, cid: cid! })
    }
    return media.length === 0 ? undefined : media
  }
}

customElements.define('glyph-dialog', GlyphDialog)
