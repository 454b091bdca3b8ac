/** The German texts of the Coherence room. */
export const deCoherence = {
  'move the slider, or point at the chart': 'schieben, oder auf das Bild zeigen',
  Moment: 'Zeitpunkt',
  'no data': 'nichts notiert',
  '{0}, N_eff {1}, by chance: {2}': '{0}, N_eff {1}, durch Zufall: {2}',
  'mean {0}, steady {1} % of the time': 'im Mittel {0}, {1} % der Zeit stetig',
  '10 minutes': '10 Minuten',
  '1 hour': '1 Stunde',
  '1 day': '1 Tag',
  '1 week': '1 Woche',
  '1 year': '1 Jahr',
  'Save as CSV': 'Als CSV speichern',
  'Save the picture': 'Bild speichern',
  Time: 'Zeit',
  'Custom range': 'Zwischen zwei Zeiten',
  from: 'von',
  to: 'bis',
  'Nothing was recorded in this range. ': 'In dieser Zeit wurde nichts notiert. ',
  'Epochs are marked in shorter ranges.': 'Epochen sind in kürzeren Zeiträumen markiert.',
  'Each tick at the bottom is an epoch.': 'Ein Strich unten ist eine Epoche.',
  '{0}|T|² is 1 for a signal that keeps its rhythm, and near 0 for noise. Shading shows when a node was steady. {1} Drag across the chart to zoom in.':
    '{0}|T|² ist 1 für ein Signal, das seinen Rhythmus hält, und nahe 0 für Rauschen. Getönt: ein Knoten war stetig. {1} Über das Bild ziehen, um näher hinzusehen.',
} as const
