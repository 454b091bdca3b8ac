/** The German texts of the chart of readings. */
export const deReadings = {
  Readings: 'Messwerte',
  Span: 'Zeitraum',
  '1 minute': '1 Minute',
  'Download the means': 'Mittelwerte herunterladen',
  'Download the readings': 'Messwerte herunterladen',
  'There are no readings in this span.': 'In diesem Zeitraum gibt es keine Messwerte.',
  'Each dot is one reading.': 'Jeder Punkt ist ein Messwert.',
  'The lines show the means of {0} readings, and the bands the least and the greatest.':
    'Die Linien zeigen die Mittel von {0} Messwerten, die Bänder den kleinsten und den größten.',
  'Shading marks gaps. Drag across the chart to zoom in.':
    'Die Schattierung zeigt Lücken. Ziehen im Diagramm vergrößert.',
  'Some of these readings have expired, and only their sums are drawn.':
    'Ein Teil dieser Messwerte ist abgelaufen; nur ihre Summen sind gezeichnet.',
  'Some of these readings cannot be reached now, and only their sums are drawn.':
    'Ein Teil dieser Messwerte ist gerade nicht erreichbar; nur ihre Summen sind gezeichnet.',
  'readings: {0}, from {1} to {2}; gaps: {3}': 'Messwerte: {0}, von {1} bis {2}; Lücken: {3}',
  'mean {0}, from {1} to {2}': 'im Mittel {0}, von {1} bis {2}',
} as const
