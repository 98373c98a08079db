using System.Runtime.InteropServices;

namespace DEngine.Sqlite;

/// <summary>
/// Splits a command's text, and classifies all its statements before the first one runs. A statement that SQLite never sees, such as BEGIN, is recognized only
/// if all of it matches, so that a missing semicolon cannot hide the next one.
/// </summary>
internal static class TextParser
{
    /// <exception cref="Microsoft.Data.Sqlite.SqliteException">The text has a pragma that cannot be replicated.</exception>
    /// <exception cref="InvalidOperationException">The text defers foreign keys.</exception>
    public static List<TextStatement> Parse(string sql)
    {
        SqlText.RejectNul(sql);

        // Most commands are one SELECT, which needs no further tokens.
        if (!sql.AsSpan().TrimEnd().TrimEnd(';').Contains(';') && SqlTokenizer.Read(sql).FirstOrDefault().Is("SELECT")) return [new(StatementRole.Query, sql)];
        List<TextStatement> statements = [];
        foreach (List<SqlToken> tokens in SqlTokenizer.ReadStatements(sql))
            statements.Add(Classify(CollectionsMarshal.AsSpan(tokens), sql[tokens[0].Start..tokens[^1].End]));
        return statements;
    }

    private static TextStatement Classify(ReadOnlySpan<SqlToken> tokens, string sql)
    {
        if (tokens.Skip("PRAGMA")) return ClassifyPragma(tokens, sql);
        if (tokens.Skip("EXPLAIN")) return new(StatementRole.Inspection, sql);
        if (ClassifyControl(tokens, sql) is { } control) return control;

        ReadOnlySpan<SqlToken> main = SkipCommonTables(tokens);
        if (main.SkipAny("ANALYZE", "VACUUM", "ATTACH", "DETACH")) return new(StatementRole.Write, sql);
        bool isDefinition = main.SkipAny("CREATE", "ALTER", "DROP", "REINDEX");
        if (!isDefinition && !main.SkipAny("INSERT", "REPLACE", "UPDATE", "DELETE")) return new(StatementRole.Query, sql);

        bool hasReturningClause = false, readsCounters = false;
        for (int i = 0; i < tokens.Length; i++)
        {
            hasReturningClause |= tokens[i].Is("RETURNING");
            readsCounters |= tokens[i..] is [var name, var opening, var closing, ..] && opening.Is('(') && closing.Is(')')
                && name.IsName("last_insert_rowid", "changes");
        }

        return new(StatementRole.Write, sql)
        {
            ChangesRows = !isDefinition,
            ChangesSchema = isDefinition || ReadTarget(main).IsName("sqlite_sequence"),
            HasReturningClause = hasReturningClause,
            ReadsCounters = readsCounters && !isDefinition,
        };
    }

    /// <summary>Skips a WITH clause. Outside parentheses, only AS or a comma continues it after a closing one.</summary>
    private static ReadOnlySpan<SqlToken> SkipCommonTables(ReadOnlySpan<SqlToken> tokens)
    {
        if (!tokens[0].Is("WITH")) return tokens;
        for (int i = 1, depth = 0; i < tokens.Length - 1; i++)
        {
            if (tokens[i].Is('(')) depth++;
            else if (tokens[i].Is(')') && --depth == 0 && !tokens[i + 1].Is("AS") && !tokens[i + 1].Is(',')) return tokens[(i + 1)..];
        }

        return tokens;
    }

    /// <summary>Returns the table that a statement writes, given the tokens after its verb.</summary>
    private static SqlToken ReadTarget(ReadOnlySpan<SqlToken> tokens)
    {
        if (tokens.Skip("OR") && !tokens.IsEmpty) tokens = tokens[1..];
        tokens.SkipAny("INTO", "FROM");
        tokens.SkipMainSchema();
        return tokens is [var table, ..] ? table : default;
    }

    private static TextStatement? ClassifyControl(ReadOnlySpan<SqlToken> tokens, string sql)
    {
        if (tokens.Skip("SAVEPOINT")) return Named(StatementRole.Savepoint, tokens);
        if (tokens.Skip("RELEASE")) return Named(StatementRole.Release, tokens);

        StatementRole role;
        if (tokens.Skip("BEGIN")) role = StatementRole.Begin;
        else if (tokens.SkipAny("COMMIT", "END")) role = StatementRole.Commit;
        else if (tokens.Skip("ROLLBACK")) role = StatementRole.Rollback;
        else return null;

        if (role == StatementRole.Begin) tokens.SkipAny("DEFERRED", "IMMEDIATE", "EXCLUSIVE");

        // SQLite accepts a name for the transaction, and ignores it.
        if (tokens.Skip("TRANSACTION") && tokens is [var name, .. var rest] && IsValue(name) && !name.IsName("TO", "COMMIT")) tokens = rest;
        if (role == StatementRole.Rollback && tokens.Skip("TO")) return Named(StatementRole.RollbackTo, tokens);
        return tokens.IsEmpty ? new(role, sql) : null;

        TextStatement? Named(StatementRole named, ReadOnlySpan<SqlToken> after)
        {
            if (named != StatementRole.Savepoint) after.Skip("SAVEPOINT");
            return after is [var savepoint] && IsValue(savepoint) ? new(named, sql) { Name = savepoint.Value } : null;
        }
    }

    private static TextStatement ClassifyPragma(ReadOnlySpan<SqlToken> tokens, string sql)
    {
        tokens.SkipMainSchema();
        if (tokens is not [var pragma, .. var rest] || !TryReadArgument(rest, out string? argument))
            throw StatementClassifier.RejectPragma(tokens);

        // It is 1 in a new database, so an application that only reads it would skip its first migration.
        if (pragma.IsName("user_version"))
            throw WriteRules.Reject("PRAGMA user_version is not allowed, because DEngine uses it. Keep the version of your schema in a table.");
        bool? turnsOn = argument is null ? null : argument.ToUpperInvariant() is "1" or "ON" or "TRUE" or "YES";
        if (turnsOn == true && pragma.IsName("defer_foreign_keys"))
        {
            throw new InvalidOperationException(
                "A replicated database does not support PRAGMA defer_foreign_keys. Reorder the statements, declare the key DEFERRABLE INITIALLY DEFERRED, or "
                + "use PRAGMA foreign_keys to turn the keys and their actions off and on again.");
        }

        StatementRole role = turnsOn is { } isOn && pragma.IsName("foreign_keys") ? isOn ? StatementRole.ForeignKeysOn : StatementRole.ForeignKeysOff
            : ReadConnection.AllowsPragma(pragma.Value) && (argument is null || !pragma.IsName("page_size")) ? StatementRole.Inspection
            : IgnoredPragmas.Contains(pragma.Value) ? StatementRole.IgnoredPragma
            : throw StatementClassifier.RejectPragma(tokens);
        return new(role, sql) { Name = pragma.Value, Argument = argument };
    }

    /// <summary>Reads nothing, "= value" or "(value)".</summary>
    private static bool TryReadArgument(ReadOnlySpan<SqlToken> tokens, out string? argument)
    {
        argument = null;
        if (tokens is not [var opening, .. var value]) return true;
        if (!opening.Is('=')) value = opening.Is('(') && value is [.., var closing] && closing.Is(')') ? value[..^1] : [];
        argument = value switch
        {
            [var setting] when IsValue(setting) => setting.Value,
            [var sign, { Kind: TokenKind.Word } number] when sign.Is('-') || sign.Is('+') => sign.Value + number.Value,
            _ => null,
        };
        return argument is not null;
    }

    private static bool IsValue(SqlToken token) => token.Kind is TokenKind.Word or TokenKind.QuotedName or TokenKind.Text;
}
