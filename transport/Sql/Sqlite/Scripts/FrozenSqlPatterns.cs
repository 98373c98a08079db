using System.Text.RegularExpressions;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Regular expressions that decide the results of stored entries, so they must never change. New rules use <see cref="SqlTokenizer"/>.</summary>
internal static partial class FrozenSqlPatterns
{
    /// <summary>Rejects what release 0.7.0 rejects before SQLite sees it. <see cref="StatementClassifier"/> does this for the current rules.</summary>
    public static void VerifyLegacy(string sql)
    {
        SqlText.RejectNul(sql);
        string code = QuotedOrComment().Replace(sql, " ");
        if (Rollback().IsMatch(code)) throw WriteRules.Reject(SqlText.RollbackMessage);
        if (LocalStatement().Match(code) is not { Success: true } match) return;
        string keyword = match.Groups[1].Value.ToUpperInvariant();
        throw WriteRules.Reject($"{keyword} is not allowed, because its effect or result can differ between nodes." + keyword switch
        {
            "ANALYZE" => RuleSet.AfterUpgrade("it works"),
            "PRAGMA" => RuleSet.AfterUpgrade("a migration can contain PRAGMA foreign_keys"),
            _ => "",
        });
    }

    /// <param name="sql">The SQL, whose quoted text and comments are ignored.</param>
    /// <param name="keywords">The alternatives, separated by "|".</param>
    public static bool HasKeyword(string sql, string keywords) =>
        Regex.IsMatch(Blank(sql), $@"\b(?:{keywords})\b", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant);

    /// <summary>
    /// Quotes the name of a new object if it is IF. SQLite stores the statement without the words before the name, cannot parse the result, and then reports
    /// the database as corrupted.
    /// </summary>
    public static string QuoteAmbiguousName(string statement)
    {
        string code = QuotedOrComment().Replace(statement, static match => new string(match.Value[0] is '-' or '/' or '\uFEFF' ? ' ' : '_', match.Length));
        return ObjectNamedIf().Match(code) is { Success: true, Groups: [_, var name] }
            ? $"{statement[..name.Index]}\"{name.Value}\"{statement[(name.Index + name.Length)..]}"
            : statement;
    }

    /// <summary>Splits a migration as release 0.7.0 does. <see cref="SqlTokenizer"/> does this for the current rules.</summary>
    public static IEnumerable<string> SplitStatements(string sql)
    {
        string code = Blank(sql);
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

    /// <summary>Replaces quoted text and comments with spaces.</summary>
    private static string Blank(string sql) => QuotedOrComment().Replace(sql, static match => new string(' ', match.Length));

    [GeneratedRegex(
        @"^[\s;]*CREATE\s+(?:(?:UNIQUE|VIRTUAL)\s+)?(?:TABLE|VIEW|INDEX|TRIGGER)\s*"
        + @"(?:IF\s+NOT\s+EXISTS\s*(?:\w+\s*\.\s*)?|\w+\s*\.\s*)\b(IF)(?![\w$\u0080-\uFFFF])",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex ObjectNamedIf();

    [GeneratedRegex("""'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--[^\n]*|/\*.*?(?:\*/|\z)|\uFEFF""", RegexOptions.Singleline)]
    private static partial Regex QuotedOrComment();

    [GeneratedRegex(@"\bROLLBACK\b", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Rollback();

    [GeneratedRegex(@"(?:^|;)\s*(PRAGMA|EXPLAIN|ANALYZE|VACUUM)\b", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex LocalStatement();
}
