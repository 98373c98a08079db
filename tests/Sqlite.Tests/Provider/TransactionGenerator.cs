namespace DEngine.Sqlite.Tests.Provider;

/// <summary>Generates statements on a few rows, so that many of them violate a constraint.</summary>
internal sealed class TransactionGenerator(int seed)
{
    public const string Schema = """
        CREATE TABLE accounts (id INTEGER PRIMARY KEY, name UNIQUE, balance NOT NULL CHECK (balance >= 0));
        CREATE TABLE orders (id INTEGER PRIMARY KEY AUTOINCREMENT, account REFERENCES accounts ON DELETE CASCADE, amount);
        CREATE TABLE links (account REFERENCES accounts DEFERRABLE INITIALLY DEFERRED);
        CREATE TABLE notes (id INTEGER PRIMARY KEY, text, data);
        CREATE VIRTUAL TABLE search USING fts5(text);
        CREATE TRIGGER indexed AFTER INSERT ON notes BEGIN INSERT INTO search (text) VALUES (new.text); END;
        CREATE TRIGGER limited AFTER INSERT ON orders BEGIN
            UPDATE accounts SET balance = balance - new.amount WHERE id = new.account;
            SELECT CASE new.amount WHEN 3 THEN RAISE(ABORT, 'three') WHEN 4 THEN RAISE(IGNORE) END;
            INSERT INTO notes (text) VALUES ('order ' || new.id);
        END;
        INSERT INTO accounts VALUES (1, 'n1', 20), (2, 'n2', 5), (3, 'n3', 0);
        """;

    public const string DropAll = """
        DROP TABLE IF EXISTS extra; DROP TABLE IF EXISTS words; DROP TABLE IF EXISTS links; DROP TABLE IF EXISTS orders; DROP TABLE IF EXISTS accounts;
        DROP TABLE IF EXISTS notes; DROP TABLE IF EXISTS search;
        """;

    /// <summary>Removes the violations of the deferred key.</summary>
    public const string Repair = "DELETE FROM links WHERE account NOT IN (SELECT id FROM accounts); ";

    private readonly Random _random = new(seed);

    private int Key => _random.Next(1, 7);

    private string Savepoint => Pick("a", "b", "\"A\"");

    private string Returning => Pick("", "", " RETURNING *", " RETURNING rowid");

    public int Next(int count) => _random.Next(count);

    public string NextQuery() => Pick(
        "SELECT * FROM accounts ORDER BY id", "SELECT account, sum(amount), @real FROM orders GROUP BY 1", "SELECT * FROM notes ORDER BY id DESC LIMIT 2",
        "SELECT rowid, text FROM search('tea') ORDER BY rowid", "SELECT * FROM extra ORDER BY rowid", "SELECT rowid FROM words('tea') ORDER BY 1",
        "PRAGMA table_info(notes)", "SELECT name FROM sqlite_schema WHERE name GLOB '[a-z]*' ORDER BY 1");

    public string NextStatement(bool knowsRowid, bool knowsChanges, bool isInTransaction) => _random.Next(20) switch
    {
        < 3 => NextQuery(),
        < 5 when knowsRowid => Pick("SELECT last_insert_rowid()", "INSERT INTO notes (text, data) VALUES ('milk', last_insert_rowid())"),

        // In a transaction on plain SQLite, a write can begin by flushing FTS5, which overwrites changes().
        < 6 when knowsChanges => isInTransaction ? "SELECT changes()" : "INSERT INTO notes (data) VALUES (changes()) RETURNING data",
        6 or 7 => NextSchemaChange(),
        8 or 9 or 10 or 11 when isInTransaction => Pick($"SAVEPOINT {Savepoint}", $"SAVEPOINT {Savepoint}", $"ROLLBACK TO {Savepoint}", $"RELEASE {Savepoint}"),

        // Outside a transaction, a command is atomic even with OR FAIL.
        _ => NextWrite(Pick("", "", " OR IGNORE", " OR REPLACE", isInTransaction ? " OR FAIL" : " OR ABORT")),
    };

    private string NextWrite(string onConflict) => Pick(
        $"INSERT{onConflict} INTO accounts VALUES ({Key}, 'n{Key}', {Key * 3}), (NULL, 'n{Key + 4}', {Pick("9", "9", "-1", "NULL")}){Returning}",
        $"INSERT INTO accounts VALUES ({Key}, NULL, 7) ON CONFLICT (id) DO UPDATE SET balance = balance + 7{Returning}",
        $"UPDATE{onConflict} accounts SET balance = balance + {Key - 4} WHERE id >= {Key}{Returning}",
        $"UPDATE{onConflict} accounts SET id = {Key} WHERE id = {Key}",
        $"DELETE FROM accounts WHERE id = {Key}{Returning}",
        $"INSERT{onConflict} INTO orders (account, amount) VALUES ({Key / 2}, {Key / 2}), ({Key}, {Key}){Returning}",
        $"INSERT INTO links VALUES ({Key})",
        $"DELETE FROM links WHERE account > {Key}",
        $"INSERT INTO notes (text, data) VALUES (@text, {Pick("@real", "@blob", "NULL")}){Returning}",
        $"INSERT INTO notes (text) VALUES (json('{Pick("1", "{")}'))",
        $"UPDATE search SET text = 'milk' WHERE rowid = {Key}",
        $"DELETE FROM search WHERE rowid = {Key}",
        $"INSERT{onConflict} INTO extra VALUES ({Key}), ({Key})",
        "INSERT INTO words VALUES (@text)");

    private string NextSchemaChange() => Pick(
        "CREATE TABLE extra (a UNIQUE)", "CREATE TABLE extra (a REFERENCES accounts)", "DROP TABLE extra", $"ALTER TABLE notes ADD c{Key} DEFAULT {Key}",
        "CREATE UNIQUE INDEX one ON orders (account)", "DROP INDEX one", "CREATE VIRTUAL TABLE words USING fts5(text)", "DROP TABLE words",
        "CREATE TRIGGER kept BEFORE DELETE ON accounts WHEN old.id = 1 BEGIN SELECT RAISE(ABORT, 'kept'); END", "DROP TRIGGER kept");

    private string Pick(params string[] choices) => choices[_random.Next(choices.Length)];
}
