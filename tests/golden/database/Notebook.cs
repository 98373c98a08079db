namespace DEngine.Golden;

internal sealed record AddNote(string Text) : ICommand<string>;

internal sealed record DeleteNotes(string[] Texts) : ICommand<int>;

/// <summary>Runs any SQL. The reply is the number of changed rows.</summary>
internal sealed record RunSql(string Text, params string[] Arguments) : ICommand<int>;

/// <summary>Only the logs of 0.7.0 have this command. That release wrote <see cref="Cents"/>, but did not read it back, so the handler sees 0.</summary>
internal sealed class AddPrice : ICommand<long>
{
    public long Cents { get; private set; }
}

/// <summary>The database in the golden data. Its migrations and handlers must never change, because the stored logs refer to them.</summary>
internal sealed class Notebook : ReplicatedDatabase
{
    public const int LastVersion = 3;

    /// <param name="version">The release of the application. The migration to version 2 fails under the rules of 0.7.0, and version 3 replaces it.</param>
    public Notebook(int version)
    {
        AddMigration(1, """
            CREATE TABLE notes (id INTEGER PRIMARY KEY AUTOINCREMENT, text TEXT NOT NULL CHECK (text <> ''));
            CREATE INDEX notes_by_text ON notes (text);
            CREATE TABLE prices (cents INTEGER NOT NULL);
            CREATE TABLE attachments (content BLOB, weight REAL);
            CREATE VIRTUAL TABLE search USING fts5(text, content = notes, content_rowid = id)
            """);
        if (version >= 2) AddMigration(2, "BEGIN TRANSACTION; ALTER TABLE notes ADD COLUMN origin TEXT DEFAULT 'migration 2'; COMMIT");
        if (version >= 3) AddMigration(3, "ALTER TABLE notes ADD COLUMN origin TEXT DEFAULT 'migration 3'", replaces: 2);

        AddCommand<AddNote, string>((db, note, _) => db.ExecuteScalar<string>("INSERT INTO notes (text) VALUES (?1) RETURNING text", note.Text)!);
        AddCommand<AddPrice, long>((db, price, _) => db.ExecuteScalar<long>("INSERT INTO prices VALUES (?1) RETURNING cents", price.Cents));
        AddCommand<RunSql, int>((db, sql, _) => db.Execute(sql.Text, [.. sql.Arguments]));

        // C# passes each text as a separate argument, and the SQL uses only the first.
        AddCommand<DeleteNotes, int>((db, notes, _) => db.Execute("DELETE FROM notes WHERE text IN (?1)", notes.Texts));
    }
}
