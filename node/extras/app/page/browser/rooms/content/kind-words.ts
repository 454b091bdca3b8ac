import { t } from '../../words.ts'
import type { Kind } from './kinds.ts'

export const KIND_WORDS: Record<Kind, string> = {
  folder: t('Folder'),
  private: t('Private folder'),
  file: t('File'),
  image: t('Picture'),
  audio: t('Sound'),
  video: t('Video'),
  text: t('Text'),
  document: t('Document'),
  table: t('Table'),
  archive: t('Archive'),
  code: t('Code'),
  link: t('Link'),
  glyph: t('Glyph'),
  event: t('Event'),
  data: t('Data'),
}

const SHARE_KINDS = new Map([
  ['name', t('Data set')],
  ['pin', t('Pin')],
  ['copy', t('Kept copy')],
  ['folder', t('Private folder')],
  ['public', t('Public pin')],
  ['all', t('Everything')],
])

/** The rarer kinds keep the word of `kairos share ls`. */
export const shareKindText = (kind: string): string => SHARE_KINDS.get(kind) ?? kind
