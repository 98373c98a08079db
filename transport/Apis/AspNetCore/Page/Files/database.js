// The card of a database: its replicas, its slow statements and its schema.

import { dateOf, figures, jsonOf, messageOf, none, part, span, text } from './cards.js';
import { el } from './dom.js';
import { count, duration, size, whole } from './format.js';

const MIGRATIONS_MAX = 10;
const STATEMENTS_MAX = 10;

const timeOf = ms => duration(Math.max(1, ms) / 1000);

const tablesPart = ({ tables }) => part('Tables', tables.length, ['Name', 'Columns', 'Rows', 'Data, without indexes'], tables.map(table => [
  text(table.name),
  table.type === 'table' ? text(table.columns.join(', '), 1000) : el('span.muted', table.type === 'view' ? 'view' : 'virtual table'),
  ...'rows' in table ? [whole(table.rows), size(table.bytes)] : [none(), none()],
]));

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

/** A node has queued every entry that it has applied, so its database is further behind by its backlog. */
function replicasPart({ replicas }) {
  const committed = Math.max(...replicas.map(({ report }) => report?.commit_index ?? 0));
  return part('Replicas', replicas.length, ['Node', 'Lag', 'Lock waiters', 'Running'], replicas.map(({ id, report }) => {
    if (!report) return [`Node ${id}`, el('span.warn', 'Not responding'), none(), none()];
    const lag = committed - report.applied_index + report.backlog.entries;
    const running = report.statements.filter(statement => !('age_ms' in statement));
    return [
      `Node ${id}`,
      lag > 0 ? count(lag, 'entry', 'entries') : 'Up to date',
      whole(report.lock.waiters),
      running.length ? running.map(({ sql, ms }) => el('p', text(sql, 1000), el('span.muted', ` for ${timeOf(ms)}`))) : none(),
    ];
  }));
}

/** Every replica runs each write, so a statement is listed only where it was slowest. */
function slowestPart({ replicas }) {
  const all = replicas.flatMap(({ id, report }) => (report?.statements ?? []).filter(statement => 'age_ms' in statement).map(statement => ({ ...statement, id })));
  const slowest = Map.groupBy(all.toSorted((first, second) => second.ms - first.ms), ({ sql }) => sql).values().map(([run]) => run).take(STATEMENTS_MAX).toArray();
  return part('Slowest recent statements', slowest.length, ['Statement', 'Time'],
    slowest.map(({ ms, sql, id, age_ms }) => [text(sql, 1000), `${timeOf(ms)} on node ${id}, ${span(age_ms)} ago`]));
}

const lockOf = ({ holder, held_ms, queue }) => holder === undefined ? el('span.muted', 'free')
  : [`Node ${holder}`, el('span.muted', ` for ${timeOf(held_ms)}${queue.map(id => `, then node ${id}`).join('')}`)];

export const databaseOf = database => [Boolean(database.migration_problem), [
  database.migration_problem && el('p.title.warn', text(database.migration_problem, 2000)),
  figures({
    Size: size(database.bytes ?? 0),
    'Write-ahead log': size(database.wal_bytes),
    'Schema version': 'schema_version' in database ? el(database.migration_problem ? 'span.warn' : 'span', whole(database.schema_version)) : none(),
    'Write lock': lockOf(database.lock),
  }),
  replicasPart(database),
  slowestPart(database),
  database.outline && [tablesPart(database.outline), migrationsPart(database)],
  commandsPart(database),
]];
