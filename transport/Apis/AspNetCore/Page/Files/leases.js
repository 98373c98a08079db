// Leases, and the locks that are built on them.

import { link } from './api.js';
import { asText } from './bytes.js';
import { byId, el, empty, table } from './dom.js';
import { duration, whole } from './format.js';
import { keepShowing, keyLink, pager, preview } from './lists.js';

const timeLeft = ({ ttl_secs: left, granted_ttl_secs: granted }) =>
  el('span.whole', el('progress', { value: left, max: granted, 'aria-hidden': true }), duration(left < 1 ? left : Math.floor(left)), el('span.muted', ` of ${duration(granted)}`));

function leaseRow(lease) {
  const more = lease.key_count - lease.keys.length;
  const keys = [lease.keys.map(key => el('p', keyLink(atob(key)))), more > 0 && el('p.muted', `and ${whole(more)} more`)];
  return [el('code.whole', lease.id), timeLeft(lease), lease.key_count ? keys : el('span.muted', 'none')];
}

const lockRow = lock => [
  el('a', { href: link('keys', { prefix: `${atob(lock.name)}/` }) }, asText(atob(lock.name))),
  [lock.holder.current.value && el('p', preview(lock.holder.current)), el('a', { href: link('leases', { from: lock.holder.current.lease }) }, `lease ${lock.holder.current.lease}`)],
  timeLeft(lock),
  whole(lock.fencing_number),
  whole(lock.waiting),
];

export const openLeases = ({ from }, signal) => keepShowing(byId('lease-list'), signal, 'ui/leases', { from }, ({ rows, next }) => [
  rows.length ? table(['Lease', 'Time left', 'Keys'], rows.map(leaseRow))
    : empty('There are no leases to show. `dengine put greeting hello --ttl 60` creates one.'),
  pager(from && link('leases'), next && link('leases', { from: next.id })),
]);

export const openLocks = ({ from, values }, signal) => keepShowing(byId('lock-list'), signal, 'ui/locks', { from, values }, ({ rows, next }) => [
  rows.length ? table(['Name', 'Held by', 'Time left', 'Fencing token', 'Waiting'], rows.map(lockRow))
    : empty('There are no locks to show. `dengine lock report -- sleep 60` acquires one.'),
  pager(from && link('locks'), next && link('locks', { from: atob(next.name) })),
]);
