// The last minutes as plots and events, made of the counters that the node samples every second.

import { byId, el, show } from './dom.js';
import { clock, compact, duration, whole } from './format.js';

const MINUTE_MS = 60000;
const KEPT_MS = 5 * MINUTE_MS;

const perSecond = rate => `${whole(rate)}/s`;

const PLOTS = [
  { field: 'writes', title: 'Writes', about: () => 'log entries applied', tone: 'accent', read: perSecond, scale: linear },
  { field: 'reads', title: 'Reads', about: () => 'received by this node', tone: 'teal', read: perSecond, scale: linear },
  { field: 'latency', title: 'Write latency', about: () => 'mean, append to apply', tone: 'violet', read: duration, scale: logarithmic },
  { field: 'syncs', title: 'Disk syncs', about: point => point?.syncTime ? `${duration(point.syncTime)} each` : 'of the log', tone: 'good', read: perSecond, scale: linear },
];

let run, last, term, startedAt, points = [], events = [];

/** How long before the newest point the reader points; null: at none. */
let cursorMs = null;

export const missingSamples = () => ({ run, from: last && last.at_ms + 1 });

export function addSamples(state) {
  // A tab that was hidden for long has missed what the node no longer has.
  if (state.run !== run || state.now_ms - last?.at_ms > KEPT_MS) [run, last, points, events] = [state.run, undefined, [], []];
  startedAt = Date.now() - state.now_ms;
  for (const sample of state.samples) {
    if (!last) term = sample.term;
    else if (sample.at_ms - last.at_ms < 500) continue;
    else addStep(last, sample);
    last = sample;
  }
  [points, events] = [points, events].map(list => list.filter(item => item.at >= last.at_ms - KEPT_MS));
}

function addStep(before, sample) {
  const grown = name => sample[name] - before[name];
  const rate = name => 1000 * grown(name) / grown('at_ms');
  const mean = (sum, number) => grown(number) > 0 ? grown(sum) / grown(number) : null;
  const when = { at: sample.at_ms, time: clock(startedAt + sample.at_ms) };
  const errors = Object.entries(sample.errors ?? {}).map(([kind, number]) => [kind, number - (before.errors?.[kind] ?? 0)]);
  points.push({ ...when, errors, writes: rate('writes'), reads: rate('reads'), syncs: rate('syncs'), latency: mean('commit_seconds', 'commits'), syncTime: mean('sync_seconds', 'timed_syncs') });
  if (grown('snapshot_index') > 0) events.push({ ...when, kind: 'snapshot', text: `Snapshot up to entry ${whole(sample.snapshot_index)}` });
  if (before.leader && !sample.leader) events.push({ ...when, kind: 'loss', text: 'No leader is known' });
  if (!sample.leader) return;
  if (sample.term > term) events.push({ ...when, kind: 'election', text: `Node ${sample.leader} was elected for term ${whole(sample.term)}` });
  else if (!before.leader) events.push({ ...when, kind: 'contact', text: `Found the leader, node ${sample.leader}` });
  term = sample.term;
}

/** The failed requests of the last minute as [kind, number], the most frequent first. */
export function recentErrors() {
  const sums = new Map();
  for (const [kind, number] of points.filter(point => point.at > last.at_ms - MINUTE_MS).flatMap(point => point.errors)) sums.set(kind, number + (sums.get(kind) ?? 0));
  return [...sums].filter(([, number]) => number > 0).sort((one, other) => other[1] - one[1]);
}

/** A young node has fewer minutes to show. */
const spanMs = () => MINUTE_MS * Math.max(1, Math.ceil(points.length && (points.at(-1).at - points[0].at) / MINUTE_MS));

const xOf = item => (1000 - 1000 * (last.at_ms - item.at) / spanMs()).toFixed(1);

function linear(values) {
  const most = Math.max(10, ...values);
  const power = 10 ** Math.floor(Math.log10(most));
  const top = power * ([1, 2, 3, 4, 6, 8].find(step => step * power >= most) ?? 10);
  return { ticks: [top, top / 2, 0].map(compact), share: value => value / top };
}

/** For durations: one slow second would flatten all others. */
function logarithmic(values) {
  const top = Math.ceil(Math.log10(Math.max(0.01, ...values)));
  const decades = Math.min(4, top - Math.floor(Math.log10(Math.min(0.001, ...values))));
  return {
    ticks: Array.from({ length: decades + 1 }, (_, below) => duration(10 ** (top - below))),
    share: value => Math.max(0, 1 + (Math.log10(value) - top) / decades),
  };
}

/** A second without writes has no latency, and breaks the line. */
function stretchesOf(field) {
  const stretches = [[]];
  for (const point of points) {
    if (point[field] === null) stretches.push([]);
    else stretches.at(-1).push(point);
  }
  return stretches.filter(stretch => stretch.length);
}

function figureOf(plot, pointed) {
  const stretches = stretchesOf(plot.field);
  const { ticks, share } = plot.scale(stretches.flat().map(point => point[plot.field]));
  const line = stretch => `M${stretch.map(point => `${xOf(point)} ${(100 - 100 * share(point[plot.field])).toFixed(1)}`).join('L')}`;
  const path = (name, parts) => el(`path.${name}`, { d: parts.join('') });
  const marks = (kind, shape) => path(kind, events.filter(event => event.kind === kind).map(event => `M${xOf(event)} 0${shape}`));
  const point = pointed ?? points.at(-1);
  return el('figure.card.plot',
    el('figcaption.row',
      el('h3', plot.title, el('span.muted', ` · ${plot.about(point)}`)),
      el('span.reading',
        pointed && el('span.muted', `at ${pointed.time}: `),
        point?.[plot.field] == null ? el('span.muted', point && 'no writes') : plot.read(point[plot.field]))),
    el('div.chart',
      el('div.scale', ticks.map(tick => el('span', tick))),
      el(`svg.${plot.tone}`, { viewBox: '0 0 1000 100', preserveAspectRatio: 'none', role: 'img', 'aria-label': `${plot.title} over time` },
        path('grid', ticks.map((_, at) => `M0 ${100 * at / (ticks.length - 1)}H1000`)),
        path('area', stretches.map(stretch => `${line(stretch)}V100H${xOf(stretch[0])}Z`)),
        path('curve', stretches.map(line)),
        path('lone', stretches.filter(stretch => stretch.length === 1).map(stretch => `${line(stretch)}h.01`)),
        marks('election', 'V100'),
        marks('snapshot', 'h.01'),
        pointed && path('cursor', [`M${xOf(pointed)} 0V100`])),
      el('div.row', el('span', `${spanMs() / MINUTE_MS} min ago`), el('span', 'now'))));
}

export function showActivity() {
  const pointed = cursorMs === null ? undefined : points.find(point => point.at >= last.at_ms - cursorMs - 500);
  show(byId('plots'), PLOTS.map(plot => figureOf(plot, pointed)));

  // A busy node's snapshots would crowd the elections out.
  const snapshot = events.findLast(event => event.kind === 'snapshot');
  const listed = events.filter(event => event.kind !== 'snapshot' || event === snapshot).slice(-4).reverse();
  show(byId('events'), listed.length ? listed.map(event => el('li', el('time', event.time), event.text)) : el('li.muted', 'No recent elections or snapshots.'));
}

function pointAt(agoMs) {
  cursorMs = agoMs === null ? null : Math.min(Math.max(agoMs, 0), spanMs());
  showActivity();
}

const area = byId('plots');
area.onpointerleave = area.onblur = () => pointAt(null);
area.onpointermove = event => {
  const box = event.target.closest('svg')?.getBoundingClientRect();
  pointAt(box ? spanMs() * (box.right - event.clientX) / box.width : null);
};
area.onkeydown = event => {
  const step = { ArrowLeft: 1000, ArrowRight: -1000 }[event.key];
  if (step) pointAt(cursorMs + step * (event.shiftKey ? 10 : 1));
  else if (event.key === 'Escape') pointAt(null);
};
