// The members, what this node has in use, the tenants' quotas, and the numbers of the store.

import { asText, ofText } from './bytes.js';
import { byId, el, prose, show, table } from './dom.js';
import { count, duration, size, whole } from './format.js';
import { recentErrors } from './plots.js';
import { isCrowded, isOut, pageOf, problemOf } from './verdict.js';

const LEARNERS = {
  promotable: 'It will be promoted to voter when it has caught up.',
  read_only: 'It serves reads, and does not vote.',
  no_vote: 'It is not a voter yet.',
  not_joined: 'It has not joined yet.',
};

const facts = named => Object.entries(named).filter(([, value]) => value).map(([name, value]) => el('div', el('dt', name), el('dd', value)));

function cardOf(member, state) {
  const role = member.problem === 'unreachable' ? 'unreachable' : member.role;
  const leads = role === 'leader';
  const tone = isOut(member) ? 'bad' : member.problem ? 'warn' : 'good';
  const [wrong, advice] = member.problem ? problemOf(member) : [];
  return el(`article.card.member${leads ? '.leader' : ''}`, { 'aria-label': `Node ${member.id}` },
    el('div.row',
      el('h3', el(`span.dot.${tone}`), `Node ${member.id}`, member.id === state.node_id && el('span.muted', ' · this node')),
      el(`span.pill.${leads ? 'accent' : isOut(member) ? 'bad' : 'muted'}`, role[0].toUpperCase() + role.slice(1))),
    el('a', { href: pageOf(state, member) }, member.address),
    el('dl', facts(leads ? { Term: whole(state.term), 'Log index': member.match_index !== null && whole(member.match_index) } : {
      // A new leader takes a member that it has never heard to hold nothing.
      Lag: member.lag !== null && member.last_heard_ms !== null && count(member.lag, 'entry', 'entries'),
      'Round trip': member.round_trip_us !== null && duration(member.round_trip_us / 1e6),
      'Last heard': member.last_heard_ms !== null && (member.last_heard_ms < 1000 ? 'just now' : `${duration(Math.round(member.last_heard_ms / 1000))} ago`),
    })),
    wrong ? el('p.problem', el(`span.${tone}`, `It ${wrong}. `), prose(advice)) : LEARNERS[member.status] && el('p.problem.muted', LEARNERS[member.status]));
}

function useOf(state) {
  const used = (number, max) => el(isCrowded(number, max) ? 'span.warn' : 'span', `${whole(number)} of ${whole(max)}`);
  const errors = recentErrors();
  const services = state.halted_state_machines ? el('span.bad', `${whole(state.services)}, ${whole(state.halted_state_machines)} halted`) : whole(state.services);
  return {
    Connections: used(state.connections, state.connections_max),
    Watches: !state.witness && used(state.watches, state.watches_max),
    'Errors (last minute)': errors.length
      ? errors.slice(0, 3).map(([kind, number], at) => el(at ? 'p.muted' : 'span.warn', `${whole(number)} ${kind}`)) : 'none',
    'Free disk': state.disk_free_bytes < 0 ? 'unknown' : size(state.disk_free_bytes),
    Services: state.services > 0 && (state.shows_services ? el('a', { href: '#services' }, services) : services),
  };
}

const RESOURCES = { requests_per_second: 'Requests/s on this node', leases: 'Leases', bytes: 'Size', keys: 'Keys' };

function rowOf({ user, prefix, resource, used, limit }) {
  const amount = resource === 'bytes' ? size : whole;
  return [
    prefix === '' ? 'All keys' : [el('span.muted', user === undefined ? 'prefix ' : 'user '), asText(ofText(user ?? prefix))],
    RESOURCES[resource],
    [
      el('progress', { value: used, max: Math.max(used, limit, 1), 'aria-hidden': true }),
      el(limit && isCrowded(used, limit) ? 'span.warn' : 'span', `${amount(used)} of ${amount(limit)}`),
    ],
  ];
}

/** Only an administrator is sent the quotas. */
const quotasOf = ({ quotas = [], quota_count: total }) => quotas.length > 0 && [
  el('div.heading', el('h2', 'Quotas'),
    total > quotas.length && el('p', prose(`The ${quotas.length} of ${whole(total)} limits with the highest usage; \`dengine quota list\` shows all`))),
  el('div.card', table(['Tenant', 'Limit', 'Used'], quotas.map(rowOf))),
];

function whyNoKeys(state) {
  if (state.shows_keys) return 'Your roles do not have permission to read any keys.';
  if (state.witness) return 'A witness only votes. Open the web UI of another member to see the keys.';
  if (!state.monitoring_port) return 'This node has no key-value store, so it shows no keys.';
  const self = state.members.find(member => member.id === state.node_id);
  return ['The monitoring port does not show keys.', self && [' Use ', el('a', { href: pageOf(state, self) }, 'the node’s own port'), '.']];
}

export function showCluster(state) {
  show(byId('seen-by'), state.seen_by_leader
    ? 'As seen by the leader'
    : `As seen by node ${state.node_id} in term ${whole(state.term)}. Only the leader reports lag and round-trip times.`);
  show(byId('members'), state.members.map(member => cardOf(member, state)));
  show(byId('use-title'), `Resource usage on node ${state.node_id}`);
  show(byId('use'), facts(useOf(state)));
  show(byId('quotas'), quotasOf(state));
  show(byId('activity'), `Activity on node ${state.node_id}`);
  const hasDatabases = 'database_bytes' in state;
  show(byId('store'), facts(state.witness ? { Keys: 'none on a witness' } : {
    Databases: hasDatabases && size(state.database_bytes),
    Keys: whole(state.store_keys),
    [hasDatabases ? 'Size of keys' : 'Size']: size(state.store_live_bytes) + (state.store_quota_bytes ? ` of ${size(state.store_quota_bytes)}` : ''),
    Memory: `${size(state.memory_data_bytes)} of ${size(state.memory_data_limit_bytes)}`,
    Leases: whole(state.store_leases),
    Revision: whole(state.store_revision),
    History: size(state.store_history_bytes),
    Snapshot: state.snapshot_index ? size(state.snapshot_bytes) : 'none yet',
  }));
  show(byId('no-keys'), !state.may_read_keys && whyNoKeys(state));
}
