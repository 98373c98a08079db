// The application's services and databases: what each has under way, and what has failed.

import { asText, ofText } from './bytes.js';
import { byId, el, empty, prose, table } from './dom.js';
import { count, duration, size, whole } from './format.js';
import { keepShowing } from './lists.js';

const NEVER_MS = 1000 * 365 * 86400e3;
const MIGRATIONS_MAX = 10;

const text = (string, max = 120) => asText(ofText(string), { max });

const span = ms => duration(Math.max(1, Math.round(ms / 1000)));

const dateOf = date => `${date.slice(0, 19).replace('T', ' ')} UTC`;

const none = () => el('span.muted', '–');

/** The application's JSON in a field, which comes as text if it is cut. A number that a browser would round is marked, since it may be an id. */
function jsonOf(row, field) {
  if (!(field in row)) return row[`${field}_text`] ?? '';
  return JSON.stringify(row[field], (_, value) => Number.isInteger(value) && !Number.isSafeInteger(value) ? `≈${value}` : value);
}

const messageOf = (row, field) => [row.message && [row.message, ' '], el('span.muted', text(jsonOf(row, field)))];

const failureOf = row => row.last_failure
  ? [el('p.warn', row.has_outcome ? 'outcome not yet stored: do not give up this call' : count(row.failures, 'failure')), text(row.last_failure, 200)]
  : none();

/** A table with a title, and below it what to do. */
const part = (title, total, columns, rows, advice) => rows.length > 0 && el('div.part',
  el('div.row', el('h3', title), total > rows.length && el('span.muted', `${rows.length} of ${whole(total)}`)),
  table(columns, rows),
  advice && el('p.note', prose(advice)));

const failedPart = service => part('Failed', service.failed_count, ['Key', 'Command', 'Index', 'Error'], service.failed.map(row => [
  text(row.key),
  [messageOf(row, 'command'), row.outcome && el('p', `Result: ${row.outcome} `, el('span.muted', text(row.reason ?? jsonOf(row, 'answer'))))],
  el('code.whole', row.index),
  [el('span.bad', text(row.error)), el('p.muted', dateOf(row.date))],
]), 'If the code has a bug, fix it in a new version of the service, and keep the old behavior for older versions, or the service halts on updated nodes. '
  + `Update every node, run \`dengine machine raise ${service.name}\`, and then \`dengine machine retry ${service.name} --all\`. `
  + `Or drop a command: \`dengine machine drop ${service.name} INDEX\`.`);

const callsPart = (service, pending) => part('Pending calls', pending, ['Key', 'Request', 'Waiting for', 'Last failure'],
  service.calls.map(call => [text(call.key), messageOf(call, 'request'), span(call.age_ms), failureOf(call)]),
  service.calls.some(call => call.failures && !call.has_outcome)
    && `An external call is retried until it has an outcome or its GiveUpAfter has elapsed. `
      + `\`dengine machine give-up ${service.name} KEY\` ends a call with an unknown outcome.`);

const dueOf = timer => timer.is_overdue ? el('span.warn', `${span(-timer.left_ms)} ago`)
  : timer.left_ms > NEVER_MS ? 'never' : timer.left_ms > 0 ? `in ${span(timer.left_ms)}` : 'now';

const timersPart = service => part('Timers', service.timer_count, ['Key', 'Command', 'Due', 'Date'],
  service.timers.map(timer => [text(timer.key), messageOf(timer, 'command'), dueOf(timer), timer.date ? dateOf(timer.date) : none()]),
  service.timers.some(timer => timer.is_overdue)
    && 'Timers are delayed while there is no leader, the service is halted, a disk is full, or handlers are far behind.');

/** Handlers of events and of calls alike. The trouble is a word. */
function handlersOf(service) {
  const troubleOf = (handler, isStuck) => !handler.is_registered ? 'Missing' : handler.is_blocking ? 'Blocks commands' : isStuck && 'Stuck';
  return [
    ...service.call_handlers.map(handler => ({ ...handler, name: handler.message, takes: 'Calls', trouble: troubleOf(handler, handler.problem) })),
    ...service.handlers.map(handler => ({ ...handler, takes: 'Events', trouble: troubleOf(handler, handler.is_stuck) })),
  ];
}

function handlersPart(service, handlers) {
  const advice = service.handlers_are_held
    ? 'Timers, event handlers and external calls are paused on this node. To resume them, remove handlers.hold and restart the node.'
    : !service.handlers_are_from_leader ? 'Handler and call failures are unavailable: only the leader tracks them, and it did not respond.'
    : handlers.some(handler => handler.trouble) && `\`dengine machine show ${service.name}\` explains how to get a handler running again.`;
  return part('Handlers', handlers.length, ['Name', 'Handles', 'Pending', 'State'], handlers.map(handler => [
    text(handler.name),
    handler.takes,
    whole(handler.pending),
    [
      handler.trouble ? el('span.pill.warn', handler.trouble) : el('span.muted', handler.pending ? 'Working' : 'Idle'),
      handler.last_failure && failureOf(handler),
    ],
  ]), advice);
}

const figures = named => el('dl', Object.entries(named).map(([name, value]) => el('div', el('dt', name), el('dd', value))));

function workOf(service) {
  const [handlers, pending] = [handlersOf(service), service.call_handlers.reduce((sum, handler) => sum + handler.pending, 0)];
  const needsOperator = service.failed_count > 0 || handlers.some(handler => handler.trouble) || service.timers.some(timer => timer.is_overdue);
  return [needsOperator, [
    figures({
      Size: service.bytes ? size(service.bytes) : el('span.muted', 'not measured yet'),
      Timers: whole(service.timer_count),
      'Pending calls': whole(pending),
      'Stored events': whole(service.events.count),
      Failed: el(service.failed_count ? 'span.bad' : 'span', whole(service.failed_count)),
      ...service.dropped_timers && { 'Total dropped timers': whole(service.dropped_timers) },
    }),
    failedPart(service), handlersPart(service, handlers), callsPart(service, pending), timersPart(service),
  ]];
}

const tablesPart = ({ tables }) => part('Tables', tables.length, ['Name', 'Columns'],
  tables.map(({ name, type, columns }) => [text(name), type === 'table' ? text(columns.join(', '), 1000) : el('span.muted', type === 'view' ? 'view' : 'virtual table')]));

/** EF Core lists its migrations in the database. Those of any other database are its versions, of which a node's code may know more than the cluster uses. */
function migrationsOf({ outline, schema_version: applied = 0, version, members }) {
  if (outline.migrations.length) return outline.migrations.map(id => [text(id), 'Applied']);
  const known = Math.max(version, ...members.map(member => member.version ?? 0));
  const stateOf = number => number <= applied ? 'Applied' : number <= version ? el('span.warn', 'Not applied') : el('span.muted', 'Waits for the version to be raised');
  return Array.from({ length: known }, (_, at) => [`Version ${at + 1}`, stateOf(at + 1)]);
}

function migrationsPart(database) {
  const rows = migrationsOf(database).reverse();
  return part('Migrations', rows.length, ['Migration', 'State'], rows.slice(0, MIGRATIONS_MAX));
}

const commandsPart = ({ commands }) => part('Recent commands', commands.length, ['Date', 'Command', 'Index', 'Result'], commands.toReversed().map(row => [
  row.date ? dateOf(row.date) : none(),
  row.kind === 'version' ? 'Migration' : messageOf(row, 'command'),
  el('code.whole', row.index),
  row.outcome === 'applied' ? ['Applied ', el('span.muted', text(jsonOf(row, 'reply')))] : el('span.bad', text(row.failure ?? row.outcome, 200)),
]));

const databaseOf = database => [Boolean(database.migration_problem), [
  database.migration_problem && el('p.title.warn', text(database.migration_problem, 2000)),
  figures({
    Size: size(database.bytes ?? 0),
    'Write-ahead log': size(database.wal_bytes),
    'Schema version': 'schema_version' in database ? el(database.migration_problem ? 'span.warn' : 'span', whole(database.schema_version)) : none(),
  }),
  database.outline && [tablesPart(database.outline), migrationsPart(database)],
  commandsPart(database),
]];

function cardOf(service) {
  const halt = service.problem ?? service.members.find(member => member.problem)?.problem;
  const [needsOperator, work] = service.events ? workOf(service)
    : 'wal_bytes' in service ? databaseOf(service) : [false, el('p.note', prose(service.state_problem))];
  const [tone, word] = halt ? ['bad', 'Halted'] : needsOperator ? ['warn', 'Needs attention'] : ['good', 'Running'];
  return el('article.card.service', { 'aria-label': service.name },
    el('div.row.title',
      el('h2', el(`span.dot.${tone}`), service.name, el('span.muted', ` · version ${service.version}${service.is_current ? '' : ' · this node may be behind'}`)),
      el(`span.pill.${tone}`, word)),
    halt && el('p.title.bad', text(halt, 2000)),
    work);
}

// A leader that does not answer makes the request slow without any work, so the view keeps its pace.
export const openServices = ({ values }, signal) => keepShowing(byId('service-list'), signal, 'ui/services', { values }, ({ services }) =>
  services.length ? services.map(cardOf) : el('div.card', empty('Your roles do not have the `inspect` permission on any service.')), 0);
