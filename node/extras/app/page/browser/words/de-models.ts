/** The German texts of the list of models. */
export const deModels = {
  Models: 'Modelle',
  Model: 'Modell',
  Kind: 'Art',
  Question: 'Frage',
  'Ask the model': 'Das Modell fragen',
  'Answered by {0}.': 'Beantwortet von {0}.',
  'The answer reached its limit and is incomplete.': 'Die Antwort hat ihre Grenze erreicht und ist unvollständig.',
  unverified: 'ungeprüft',
  'failing on {0}': 'stürzt auf {0} ab',
  'loaded on {0}': 'geladen auf {0}',
  'loading on {0}': 'wird auf {0} geladen',
  'loads on first use': 'wird bei Bedarf geladen',
  'no member has an engine': 'kein Mitglied hat eine Engine',
  stored: 'gespeichert',
} as const
