// What the cards of services and databases share.

import { asText, ofText } from './bytes.js';
import { el, prose, table } from './dom.js';
import { duration, whole } from './format.js';

export const text = (string, max = 120) => asText(ofText(string), { max });

export const span = ms => duration(Math.max(1, Math.round(ms / 1000)));

export const dateOf = date => `${date.slice(0, 19).replace('T', ' ')} UTC`;

export const none = () => el('span.muted', '–');

/** The application's JSON in a field, which comes as text if it is cut. A number that a browser would round is marked, since it may be an id. */
export function jsonOf(row, field) {
  if (!(field in row)) return row[`${field}_text`] ?? '';
  return JSON.stringify(row[field], (_, value) => Number.isInteger(value) && !Number.isSafeInteger(value) ? `≈${value}` : value);
}

export const messageOf = (row, field) => [row.message && [row.message, ' '], el('span.muted', text(jsonOf(row, field)))];

/** A table with a title, and below it what to do. */
export const part = (title, total, columns, rows, advice) => rows.length > 0 && el('div.part',
  el('div.row', el('h3', title), total > rows.length && el('span.muted', `${rows.length} of ${whole(total)}`)),
  table(columns, rows),
  advice && el('p.note', prose(advice)));

export const figures = named => el('dl', Object.entries(named).map(([name, value]) => el('div', el('dt', name), el('dd', value))));
