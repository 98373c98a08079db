namespace DEngine.Sqlite.Tests.PropertyTests;

/// <summary>
/// Generates migrations and commands over a few names, without tracking the schema. Every replica must also agree on the many failures.
/// </summary>
internal sealed class SqlGenerator(int seed)
{
    private static readonly string[] Types = ["", "INT", "TEXT", "REAL", "NUMERIC", "BLOB", "TEXT COLLATE NOCASE"];

    private static readonly string[] Values =
    [
        "NULL", "0", "1", "2", "3", "1.0", "2.5", "-0.0", "1e18", "9007199254740993", "'1'", "'2.0'", "'tea'", "'TEA'", "'green tea'", "''", "x'31'",
        "json('1')", "json('[2]')", "TRUE", "datetime('now')", "last_insert_rowid()",
    ];

    private static readonly string[] Literals = ["NULL", "1", "2", "3", "4", "1.0", "2.5", "'1'", "'tea'", "''", "x'31'"];

    /// <summary>
    /// The reference database replaces a lowercase 'now' in the SQL text with its own clock. The uppercase 'NOW' is not replaced, and is stored as
    /// data. Plain SQLite rejects it when it reaches a date function in an index, a generated column or a check.
    /// </summary>
    private static readonly string[] Times = ["date('now')", "datetime('now', '-1 day')", "julianday('now')", "'2030-01-01'", "'NOW'"];

    private static readonly string[] Expressions =
        ["b", "b / 2", "typeof(b) || quote(c)", "json_array(CAST(b AS TEXT))", "json_quote(iif(typeof(c) = 'blob', 0, c))"];
    private static readonly string[] Actions = ["", "ON DELETE CASCADE ON UPDATE CASCADE", "ON DELETE SET NULL", "DEFERRABLE INITIALLY DEFERRED"];

    private readonly Random _random = new(seed);
    private readonly string[] _tables = seed % 2 == 0 ? ["t", "u", "v"] : ["\"if\"", "\"a \"\"b'\"", "nocase"];

    private string Table => Pick(_tables);

    private string Column => Pick("a", "b", "c");

    private string Value => Pick(Values);

    private string Key => Pick("1", "2", "3", "4", Value);

    private string Parameter => $"{{{Pick(Literals)}}}";

    private string ListParameter => $"{{({string.Join(',', Enumerable.Range(0, _random.Next(4)).Select(_ => Pick(Literals)))})}}";

    public bool Chance(double probability) => _random.NextDouble() < probability;

    public string Schema() =>
        string.Join("; ", _tables.Select(CreateTable)) + $"; {CreateSearch()}; CREATE VIRTUAL TABLE boxes USING rtree(id, low, high); "
        + $"{CreateEvents()}; {CreateTasks()}";

    /// <summary>Returns the statements of a migration, and the same statements as a tool would write them.</summary>
    public (string Sql, string Script) Migration()
    {
        string[] parts =
            [.. Enumerable.Range(0, _random.Next(1, 4)).Select(_ => Chance(0.35) ? Pick(Write(), Write(), Event(), Counters()) : SchemaChange(Table))];
        return (string.Join("; ", parts), string.Concat(parts.Select(part => Pick(
            $"{part};", $"BEGIN TRANSACTION;\r\n{part};\r\nCOMMIT;\r\n", $"PRAGMA foreign_keys = 0; BEGIN; {part}; END; PRAGMA foreign_keys = 1; -- ;\n"))));
    }

    public ParameterizedSql CommandWithParameters() => new(
        string.Join("; ", Enumerable.Range(0, _random.Next(1, 4)).Select(_ => Pick(
            $"INSERT OR REPLACE INTO {Table} (a, b, c) VALUES ({Parameter}, {Parameter}, {Parameter}){Pick("", "", " RETURNING quote(c)")}",
            $"UPDATE {Table} SET c = {Parameter} WHERE a IN {ListParameter}{Pick("", "", "; SELECT changes()")}",
            $"SELECT count(*), quote({Parameter}) FROM {Table} WHERE a NOT IN {ListParameter} OR b = {Parameter}"))),
        Pick("?", "?N", "@", "$", ":"));

    public string Command() => string.Join("; ", Enumerable.Range(0, _random.Next(1, 4)).Select(_ => _random.Next(17) switch
    {
        < 6 => Write(),
        < 8 => FullText(),
        < 9 => $"INSERT OR REPLACE INTO boxes VALUES ({Pick("NULL", "1", "2")}, {_random.Next(9)}, 9) RETURNING low",
        < 11 => Event(),
        < 13 => Counters(),
        < 14 => Pick("ANALYZE", $"ANALYZE {Table}", "ANALYZE tasks", "ANALYZE; SELECT json('x')"),
        < 15 => $"UPDATE tasks SET {Pick("owner = 0, state = id % 9", "state = 0, owner = id % 9")}",

        // The order of these rows shows which index was used.
        < 16 => "SELECT id FROM tasks WHERE owner = 0 AND state = 0",
        _ => $"SELECT quote(a), quote(b) FROM {Table} WHERE {Column} >= {Value} LIMIT 3",
    }));

    private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];

    private string CreateTable(string name)
    {
        (string key, string suffix) = Pick(
            ("INTEGER PRIMARY KEY", ""), ("INTEGER PRIMARY KEY AUTOINCREMENT", ""), ($"{Pick(Types)} PRIMARY KEY", ""),
            ($"{Pick(Types)} PRIMARY KEY DESC", "WITHOUT ROWID"));
        string constraint = Pick("", "", "UNIQUE", "UNIQUE ON CONFLICT REPLACE", $"REFERENCES {Table} {Pick(Actions)}", $"REFERENCES {Table} (a)");

        // Whether JSON functions see an argument as JSON depends on whether the table has a trigger, and the package adds one for AUTOINCREMENT.
        string expression = Pick(key.Contains("AUTOINCREMENT") ? Expressions[..^2] : Expressions);
        string generated = Chance(0.5) ? $"g {Pick(Types)} AS ({expression}) {Pick("STORED", "STORED", "VIRTUAL")}, " : "";
        return $"CREATE TABLE {name} ({generated}b {Pick(Types)} {constraint}, a {key}, c {Pick(Types)} DEFAULT ({Value})) {suffix}";
    }

    private string CreateEvents() =>
        $"CREATE TABLE events (id INTEGER PRIMARY KEY, at DEFAULT ({Pick(Times[..3])}) {Pick("", "CHECK (date(at) IS NOT 0)")}, seen"
        + $"{Pick("", ", day AS (date(at))", ", day AS (date(at)) STORED")}) {Pick("", "WITHOUT ROWID")}; "
        + "CREATE TRIGGER touch AFTER UPDATE OF at ON events BEGIN UPDATE events SET seen = strftime('%d %f', 'now') WHERE id = new.id; END";

    private static string CreateTasks() => """
        CREATE TABLE tasks (id INTEGER PRIMARY KEY, owner, state); CREATE INDEX by_owner ON tasks (owner, id DESC); CREATE INDEX by_state ON tasks (state, id);
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 90) INSERT INTO tasks SELECT i, i % 9, 0 FROM n
        """;

    private string Event() => Pick(
        $"INSERT INTO events (id) VALUES ({_random.Next(20)}) RETURNING at",
        $"INSERT INTO events (id, at) VALUES ({_random.Next(20)}, {Pick(Times)})",
        $"UPDATE events SET at = {Pick(Times)} WHERE id % 3 = {_random.Next(3)}",
        "SELECT id, quote(at), quote(seen) FROM events WHERE at < datetime('now', '-1 hour') ORDER BY id");

    private string Counters() => Pick(
        "SELECT last_insert_rowid(), changes()", $"INSERT OR REPLACE INTO {Table} (a, b, c) VALUES ({Key}, changes(), last_insert_rowid()) RETURNING quote(b)");

    private string CreateSearch() =>
        $"CREATE VIRTUAL TABLE search USING fts5(c{Pick("", "", ", content = ''", ", content = '', contentless_delete = 1", $", content = {_tables[0]}")})";

    private string SchemaChange(string table) => _random.Next(18) switch
    {
        0 => $"DROP TABLE {table}; {CreateTable(table)}",
        1 => $"{CreateTable("next")}; INSERT OR IGNORE INTO next (a, b, c) SELECT a, b, c FROM {table}; DROP TABLE {table}; "
            + $"ALTER TABLE next RENAME TO {table}",
        2 => $"CREATE TABLE next AS SELECT a, CAST(b AS REAL) AS b, c FROM {table} UNION ALL SELECT 9, CAST(1 AS REAL), {Value}; DROP TABLE {table}; "
            + $"ALTER TABLE next RENAME TO {table}",
        3 => $"ALTER TABLE {table} ADD d{_random.Next(3)} {Pick(Types)} DEFAULT {Pick("1", "1.0", "'1'", "NULL")} {Pick("", $"REFERENCES {Table}")}",
        4 => $"ALTER TABLE {table} ADD d{_random.Next(3)} AS ({Pick("json(c)", "b + 1")})",
        5 => $"ALTER TABLE {table} DROP d{_random.Next(3)}",
        6 or 7 => $"CREATE {Pick("", "", "UNIQUE")} INDEX i{_random.Next(5)} ON {table} ({Column} {Pick("", "DESC")}, {Column}) {Pick("", "WHERE b > 1")}",
        8 => $"DROP INDEX IF EXISTS i{_random.Next(5)}",
        9 => $"CREATE TRIGGER r{_random.Next(5)} AFTER {Pick("INSERT", "UPDATE", "DELETE")} ON {table} BEGIN {Write(returns: false)}; END",
        10 => $"ALTER TABLE {table} RENAME TO away; {Pick("DELETE FROM away", "UPDATE away SET b = 77", "SELECT 1")}; ALTER TABLE away RENAME TO {table}",
        11 => $"DROP TABLE search; {CreateSearch()}; INSERT INTO search (search) VALUES ('{Pick("rebuild", "optimize")}')",
        12 => FullText(),
        13 => Pick("ANALYZE", $"ANALYZE {table}"),
        14 => "ANALYZE sqlite_schema; DELETE FROM sqlite_stat1 WHERE tbl = 'tasks'"
            + Pick("", "; INSERT INTO sqlite_stat1 VALUES ('tasks', 'by_owner', '90 2 1'), ('tasks', 'by_state', '90 90 1')"),
        15 => Pick("CREATE INDEX by_day ON events (date(at))", "DROP INDEX IF EXISTS by_day", $"DROP TABLE events; {CreateEvents()}"),
        16 => Pick($"DROP TABLE tasks; {CreateTasks()}", "ALTER TABLE tasks RENAME TO away; ANALYZE; ALTER TABLE away RENAME TO tasks"),
        _ => "SELECT 1",
    };

    private string Write(bool returns = true) => _random.Next(10) switch
    {
        < 5 => $"INSERT {Pick("", "OR REPLACE", "OR IGNORE")} INTO {Table} (a, b, c) VALUES ({Key}, {Key}, {Value})",
        < 6 => $"INSERT OR IGNORE INTO {Table} (a, b) SELECT a, b FROM {Table} ORDER BY 1, 2 LIMIT 3",
        < 7 => $"UPDATE {Table} SET {Pick("a = a", "b = a", "a = a, b = b")}",
        < 9 => $"UPDATE {Pick("", "OR REPLACE")} {Table} SET {Column} = {Key} WHERE a = {Key}",
        _ => $"DELETE FROM {Table} WHERE {Column} = {Key}",
    }
        + (returns && Chance(0.3) ? " RETURNING quote(a), quote(b)" : "");

    private string FullText() => _random.Next(8) switch
    {
        < 2 => $"INSERT INTO search (rowid, c) VALUES ({_random.Next(1, 1000)}, {Value})",
        < 5 => $"INSERT INTO search (search) VALUES ('{Pick("rebuild", "rebuild", "delete-all", "optimize")}')",
        < 7 => $"INSERT INTO search (search, rank) VALUES ({Pick("'automerge', 2", "'pgsz', 64", "'crisismerge', 3")}); SELECT json('{Pick("1", "1", "x")}')",
        _ => "SELECT rowid FROM search('tea') ORDER BY rowid",
    };
}
