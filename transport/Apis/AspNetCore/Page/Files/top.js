// Who and what loads the cluster, who holds its connections, watches, calls, leases and idempotency keys, and which prefixes hold most data.

import { link } from './api.js';
import { asText, ofText } from './bytes.js';
import { byId, el, empty, table } from './dom.js';
import { compact, count, duration, size, whole } from './format.js';
import { keepShowing, keyLink } from './lists.js';

const rate = number => compact(number < 10 ? Math.round(10 * number) / 10 : number);

/** A figure above a bar of its share. */
const share = (text, part, total, tone = '.accent') => part
  ? [text, el(`progress${tone}`, { value: part, max: Math.max(part, total), 'aria-hidden': true })]
  : el('span.muted', '–');

function keysOf({ prefix, key, encoding }) {
  const bytes = (encoding ? atob : ofText)(prefix ?? key);
  return prefix === undefined ? keyLink(bytes) : el('a', { href: link('keys', { prefix: bytes }) }, asText(bytes), el('span.muted', '*'));
}

const callerOf = ({ user, address, addresses = [] }) => user === undefined
  ? address === undefined ? el('span.muted', 'no owner') : asText(ofText(address))
  : [el('span.muted', 'user '), asText(ofText(user)), addresses.length > 0 && el('span.muted', ` at ${addresses.join(', ')}`)];

const kindsOf = ({ error_kinds: kinds = [] }) => kinds.slice(0, 3).map(({ kind }) => el('p.muted', kind));

// A method of etcd's API is known without its service.
const methodOf = (name = '') => name.startsWith('/') ? name : name.split('/').at(-1);

const loadTable = (title, rows, nameOf, total, none) => el('div.card', rows.length
  ? table([title, 'Top method', 'Requests/s', 'Bytes/s', 'Time/s', 'Errors/s'], rows.map(row => [
    nameOf(row),
    el('code.muted', methodOf(row.per_second.mostly)),
    share(rate(row.per_second.requests), row.per_second.requests, total.requests),
    share(size(row.per_second.bytes), row.per_second.bytes, total.bytes, '.teal'),
    share(duration(row.per_second.seconds), row.per_second.seconds, total.seconds, '.violet'),
    [share(rate(row.per_second.errors), row.per_second.errors, total.errors, '.bad'), kindsOf(row.per_second)],
  ]))
  : empty(none));

const heading = (title, note) => el('div.heading', el('h2', title), el('p', note));

const figure = (name, value) => el('div', el('dt', name), el('dd', value));

const heldTable = ({ total, owners, leases }) => [
  heading('Resources by owner',
    `${whole(total.connections)} of ${whole(total.connections_max)} connections, `
    + `${whole(total.watches)} of ${whole(total.watches_max)} watches, ${count(leases, 'lease')}`),
  el('div.card', table(['Owner', 'Connections', 'Watches', 'HTTP/2 calls', 'Leases', 'Idempotency keys'], owners.map(row => [
    callerOf(row),
    share(whole(row.connections), row.connections, total.connections_max),
    share(whole(row.watches), row.watches, total.watches_max, '.teal'),
    share(whole(row.calls ?? 0), row.calls, total.calls_max),
    share(whole(row.leases), row.leases, leases, '.violet'),
    share(size(row.idempotency_bytes ?? 0), row.idempotency_bytes, owners.reduce((sum, owner) => sum + owner.idempotency_bytes, 0), '.teal'),
  ]))),
];

const dataTable = data => [
  heading('Largest prefixes', `${size(data.bytes)} in ${count(data.count, 'key')}${data.is_estimate ? '; prefix figures are estimated from a sample' : ''}`),
  el('div.card', data.prefixes.length
    ? table(['Keys', 'Count', 'Size'], data.prefixes.map(row => [
      keysOf(row.keys), share(whole(row.count), row.count, data.count), share(size(row.bytes), row.bytes, data.bytes, '.teal')]))
    : empty('There are no prefixes to show.')),
];

function render({ seconds, is_estimate, nodes, total, callers, prefixes, data, held }) {
  const missing = nodes.filter(node => node.problem);
  return [
    missing.length > 0 && el('div.card.verdict.warn',
      el('h2', el('span.dot'), `${count(missing.length, 'node is', 'nodes are')} not included`),
      missing.map(node => el('p', `Node ${node.id} at ${node.address} ${node.problem}.`))),
    heading('Cluster load', `The last ${seconds} s${is_estimate ? ', estimated from samples' : ''}`),
    el('dl.card',
      figure('Requests/s', rate(total.requests)), figure('Bytes/s', size(total.bytes)), figure('Errors/s', rate(total.errors)),
      nodes.map(node => figure(`Requests/s on node ${node.id}`, node.per_second ? rate(node.per_second.requests) : 'unknown'))),
    heading('Busiest callers', 'Sorted by the largest share of requests, bytes or time'),
    loadTable('Caller', callers, callerOf, total, 'There have been no requests.'),
    heading('Busiest keys', 'The figures for a prefix include the longer prefixes under it'),
    loadTable('Keys', prefixes, row => keysOf(row.keys), total, 'There have been no requests for keys.'),
    held && heldTable(held),
    data && dataTable(data),
  ];
}

// A node that does not answer makes the request slow without any work, so the view keeps its pace.
export const openTop = (_, signal) => keepShowing(byId('load'), signal, 'top', {}, render, 0);
