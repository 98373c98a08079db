namespace DEngine.Sqlite.Tests.PropertyTests;

/// <summary>Generates migrations and commands over a few names, without tracking the schema. Many of them fail, which every replica must agree on too.</summary>
internal sealed class SqlGenerator(int seed)
{
    private static readonly string[] Types = ["", "INT", "TEXT", "REAL", "NUMERIC", "BLOB", "TEXT COLLATE NOCASE"];

    private static readonly string[] Values =
    [
        "NULL", "0", "1", "2", "3", "1.0", "2.5", "-0.0", "1e18", "9007199254740993", "'1'", "'2.0'", "'tea'", "'TEA'", "'green tea'", "''", "x'31'",
        "json('1')", "json('[2]')", "TRUE",
    ];

    private static readonly string[] Expressions =
        ["b", "b / 2", "typeof(b) || quote(c)", "json_array(CAST(b AS TEXT))", "json_quote(iif(typeof(c) = 'blob', 0, c))"];
    private static readonly string[] Actions = ["", "ON DELETE CASCADE ON UPDATE CASCADE", "ON DELETE SET NULL", "DEFERRABLE INITIALLY DEFERRED"];

    private readonly Random _random = new(seed);
    private readonly string[] _tables = seed % 2 == 0 ? ["t", "u", "v"] : ["\"if\"", "\"a \"\"b'\"", "nocase"];

    private string Table => Pick(_tables);

    private string Column => Pick("a", "b", "c");

    private string Value => Pick(Values);

    private string Key => Pick("1", "2", "3", "4", Value);

    public bool Chance(double probability) => _random.NextDouble() < probability;

    public string Schema() =>
        string.Join("; ", _tables.Select(CreateTable)) + $"; {CreateSearch()}; CREATE VIRTUAL TABLE boxes USING rtree(id, low, high)";

    public string Migration() => string.Join("; ", Enumerable.Range(0, _random.Next(1, 4)).Select(_ => Chance(0.35) ? Write() : SchemaChange(Table)));

    public string Command() => string.Join("; ", Enumerable.Range(0, _random.Next(1, 3)).Select(_ => _random.Next(10) switch
    {
        < 6 => Write(),
        < 8 => FullText(),
        < 9 => $"INSERT OR REPLACE INTO boxes VALUES ({Pick("NULL", "1", "2")}, {_random.Next(9)}, 9) RETURNING low",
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

    private string CreateSearch() =>
        $"CREATE VIRTUAL TABLE search USING fts5(c{Pick("", "", ", content = ''", ", content = '', contentless_delete = 1", $", content = {_tables[0]}")})";

    private string SchemaChange(string table) => _random.Next(14) switch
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
        _ => "SELECT 1",
    };

    private string Write(bool returns = true) => _random.Next(10) switch
    {
        < 5 => $"INSERT {Pick("", "OR REPLACE", "OR IGNORE")} INTO {Table} (a, b, c) VALUES ({Key}, {Key}, {Value})",
        < 6 => $"INSERT OR IGNORE INTO {Table} (a, b) SELECT a, b FROM {Table} ORDER BY 1, 2 LIMIT 3",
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
