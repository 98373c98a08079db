// Says in plain words how the cluster is.

import { Refusal } from './api.js';
import { el, prose } from './dom.js';
import { clock, count, duration, size, whole } from './format.js';

/** For each problem of a member: what is wrong, and what to do. */
const PROBLEMS = {
  unreachable: () => ['is not responding', 'Check that it is running and reachable. It will then catch up automatically.'],
  replaced: id => ['has a different data directory',
    `Restore its original directory, or run \`dengine replace ${id}\`. With \`replace_empty_after_secs\`, the leader replaces an empty node automatically.`],
  abandoned: id => ['holds entries that the cluster discarded', `Keep a copy of its directory, reset it, and run \`dengine replace ${id}\`.`],
  recovering: () => ['is recovering lost data', 'It does not vote until the leader has brought it up to date.'],
  needs_snapshot: () => ['needs a snapshot', 'It is too far behind to catch up from the log, so the leader is sending one. Its web UI shows the progress.'],
  lagging: () => ['is lagging', 'If its lag does not decrease, check its disk and its network.'],
  storage_full: () => ['has a full disk', 'Free some space in its data directory. No restart is needed.'],
};

export const problemOf = member => PROBLEMS[member.problem]?.(member.id) ?? [`reports ${member.problem}`, ''];

export const isOut = member => ['unreachable', 'replaced', 'abandoned', 'recovering', 'storage_full'].includes(member.problem);

export const isCrowded = (number, max) => number >= 0.9 * max;

export const pageOf = (state, member) => `${state.scheme}://${member.address.replace(/^(0\.0\.0\.0|\[::\])(?=:)/, location.hostname)}/ui`;

function marginOf(members) {
  const voters = members.filter(member => member.voter);
  // A voter that is waiting for a snapshot cannot acknowledge writes until it has installed it.
  const working = voters.filter(voter => !isOut(voter) && voter.problem !== 'needs_snapshot').length;
  const spare = working - Math.floor(voters.length / 2) - 1;
  if (voters.length === 1) return 'It is the only voter, so no other node can take over.';
  const outlook = spare > 0 ? `writes will continue if any ${spare === 1 ? 'one of them fails' : `${spare} of them fail`}`
    : spare === 0 ? 'writes will stop if one of them fails' : 'that is not a majority';
  return `${working === voters.length ? 'All' : `Only ${working} of`} ${voters.length} voters are working, and ${outlook}.`;
}

const isArchiveLate = state => state.backup_late || state.troubles?.backup_late;

function* serviceWarningsOf({ troubles = {}, failed_migrations: migrations }) {
  if (migrations) yield `${count(migrations, 'database migration has', 'database migrations have')} failed`;
  if (troubles.stuck_handlers) yield `${count(troubles.stuck_handlers, 'handler is', 'handlers are')} stuck`;
  if (troubles.failed_call_results) yield `${count(troubles.failed_call_results, 'call result has', 'call results have')} failed`;
  if (troubles.failed_timers) yield `${count(troubles.failed_timers, 'timer has', 'timers have')} failed`;
}

function* warningsOf(state) {
  for (const member of state.members.filter(member => member.problem)) yield `Node ${member.id} ${problemOf(member)[0]}`;
  if (!state.seen_by_leader) yield 'Member status from the leader is unavailable';
  yield* serviceWarningsOf(state);
  if (state.troubles?.is_held) yield 'Timers, event handlers and external calls are paused on the leader (handlers.hold)';
  if (isArchiveLate(state)) {
    yield state.backup_age_seconds > 60 ? `The archive is missing writes from the last ${duration(state.backup_age_seconds)}` : 'The archive needs attention';
  }
  if (isCrowded(state.connections, state.connections_max)) yield `This node has ${whole(state.connections)} of its ${whole(state.connections_max)} connections in use`;
  if (isCrowded(state.watches, state.watches_max)) yield `This node has ${whole(state.watches)} of its ${whole(state.watches_max)} watches in use`;
  if (state.relies_on_witness) yield 'New writes may have only one full copy';
  if (state.store_quota_bytes && state.store_live_bytes >= 0.9 * state.store_quota_bytes) {
    yield `The store has used ${size(state.store_live_bytes)} of its ${size(state.store_quota_bytes)}`;
  }
  if (state.memory_data_bytes > 0.9 * state.memory_data_limit_bytes) {
    yield `The store is using ${size(state.memory_data_bytes)} of its ${size(state.memory_data_limit_bytes)} memory limit on this node`;
  }
}

function* archiveOf(state) {
  if (isArchiveLate(state)) yield prose('Run `dengine cluster` against the leader to see what is wrong with the archive.');
  else if (state.backup_age_seconds >= 0 && !state.backup_revision) yield 'The archive has no full backup yet.';
  else if (state.backup_age_seconds >= 0) yield `The archive reaches revision ${whole(state.backup_revision)}, and is ${whole(state.backup_age_seconds)} s behind.`;
}

function* servicesOf(state) {
  if (serviceWarningsOf(state).next().done) return;
  yield state.shows_services ? ['Some services need attention:', el('a', { href: '#services' }, 'See what to do')]
    : prose('Run `dengine machine show NAME` to see what is wrong with a service.');
}

const adviceOn = alert => prose(`Look up \`${alert.name}\` in the runbook.`);

const lineOf = alert => [`${alert.message} `, adviceOn(alert)];

export function judge(state) {
  const alerts = state.critical_alerts ?? [];
  if (state.problem || !state.leader) {
    const lines = [prose(state.problem ?? 'An election is under way.'), ...alerts.map(lineOf)];
    return { tone: 'bad', title: `Node ${state.node_id} ${state.leader ? 'is not ready' : 'has no leader'}`, lines };
  }
  const warnings = [...warningsOf(state)];
  const leader = `Node ${state.leader} is the leader in term ${whole(state.term)}. ${state.seen_by_leader ? marginOf(state.members) : ''}`;
  const linesOf = shown => [...shown.map(warning => `${warning}.`), ...servicesOf(state), leader, ...archiveOf(state)];
  if (alerts.length) {
    return { tone: 'bad', title: alerts[0].message.replace(/\.$/, ''), lines: [adviceOn(alerts[0]), ...alerts.slice(1).map(lineOf), ...linesOf(warnings)] };
  }
  return { tone: warnings.length ? 'warn' : 'good', title: warnings[0] ?? 'The cluster is healthy', lines: linesOf(warnings.slice(1)) };
}

/** The state is the last one that the node gave, if any. */
export function judgeFailure(error, state, heardAt) {
  const name = state ? `Node ${state.node_id}` : 'This node';
  const others = state?.members.filter(member => member.id !== state.node_id) ?? [];
  const lines = [
    error instanceof Refusal && prose(error.message),
    `${state ? `Showing its last known state, from ${clock(heardAt)}. ` : ''}This page will update automatically when the node is available again.`,
    others.length > 0 && ['Other nodes may still be available:', others.map(member => el('a', { href: pageOf(state, member) }, `Open node ${member.id}`))],
  ];
  return { tone: 'bad', title: error instanceof Refusal ? `${name} is not ready` : `${name} is down or unreachable`, lines: lines.filter(Boolean) };
}
