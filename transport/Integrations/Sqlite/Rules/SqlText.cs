using System.Text.RegularExpressions;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Examines the application's SQL before SQLite prepares it.</summary>
internal static partial class SqlText
{
    /// <summary>Rejects the SQL that SQLite's authorizer does not see, or cannot tell from SQLite's own statements.</summary>
    public static void Verify(string sql)
    {
        // SQLite ends a statement at a NUL character, and Microsoft.Data.Sqlite would then loop forever on the rest.
        if (sql.Contains('\0', StringComparison.Ordinal)) throw WriteRules.Reject("The SQL contains a NUL character. Pass such text as a parameter.");

        string code = QuotedOrComment().Replace(sql, " ");
        if (Rollback().IsMatch(code))
            throw WriteRules.Reject("ROLLBACK is not allowed, because commands share a transaction. Use ABORT, which rolls back the whole command.");
        if (LocalStatement().Match(code) is { Success: true } match)
            throw WriteRules.Reject($"{match.Groups[1].Value.ToUpperInvariant()} is not allowed, because its effect or result can differ between nodes.");
    }

    public static IEnumerable<string> SplitStatements(string sql)
    {
        string code = QuotedOrComment().Replace(sql, static match => new string(' ', match.Length));
        int start = 0;
        for (int end = 1; end < sql.Length; end++)
        {
            // A semicolon in the body of a trigger does not end the statement.
            if (code[end - 1] != ';' || raw.sqlite3_complete(sql[start..end]) == 0) continue;
            yield return sql[start..end];
            start = end;
        }

        if (!sql.AsSpan(start).IsWhiteSpace()) yield return sql[start..];
    }

    [GeneratedRegex("""'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--[^\n]*|/\*.*?(?:\*/|\z)|\uFEFF""", RegexOptions.Singleline)]
    private static partial Regex QuotedOrComment();

    [GeneratedRegex(@"\bROLLBACK\b", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Rollback();

    [GeneratedRegex(@"(?:^|;)\s*(PRAGMA|EXPLAIN|ANALYZE|VACUUM)\b", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex LocalStatement();
}
