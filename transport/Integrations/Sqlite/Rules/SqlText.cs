using System.Buffers;
using System.Globalization;
using System.Text.RegularExpressions;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Examines the application's SQL before SQLite prepares it.</summary>
internal static partial class SqlText
{
    public const string ListAdvice = "For a list, write IN (SELECT value FROM json_each(?1)), and pass the list as JSON text.";

    public const string RollbackMessage = "ROLLBACK is not allowed, because commands share a transaction. Use ABORT, which rolls back the whole command.";

    private static readonly SearchValues<char> QuoteOrCommentStart = SearchValues.Create("'\"`[-/");

    /// <summary>Rejects the SQL that SQLite's authorizer does not see, or cannot tell from SQLite's own statements.</summary>
    public static void Verify(string sql)
    {
        // SQLite ends a statement at a NUL character, and Microsoft.Data.Sqlite would then loop forever on the rest.
        if (sql.Contains('\0', StringComparison.Ordinal)) throw WriteRules.Reject("The SQL contains a NUL character. Pass such text as a parameter.");

        string code = QuotedOrComment().Replace(sql, " ");
        if (Rollback().IsMatch(code)) throw WriteRules.Reject(RollbackMessage);
        if (LocalStatement().Match(code) is { Success: true } match)
            throw WriteRules.Reject($"{match.Groups[1].Value.ToUpperInvariant()} is not allowed, because its effect or result can differ between nodes.");
    }

    /// <summary>
    /// Rejects an array that C# has expanded into more arguments than the SQL uses, as in <c>Execute("... IN (?1)", names)</c>, because only its first
    /// elements would count. An array of objects cannot be told from separate arguments, so it is rejected only in that pattern.
    /// </summary>
    public static void VerifyArguments(string sql, object?[] arguments)
    {
        if (arguments.Length < 2) return;

        // The usual statement uses its last argument before any quoted text or comment, which takes no parsing to see.
        ReadOnlySpan<char> start = sql.AsSpan().IndexOfAny(QuoteOrCommentStart) is >= 0 and var end ? sql.AsSpan(0, end) : sql;
        if (start.Contains(string.Create(CultureInfo.InvariantCulture, $"?{arguments.Length}"), StringComparison.Ordinal)) return;
        string code = Blank(sql);
        int used = Parameter().Matches(code).Select(NumberOf).DefaultIfEmpty().Max();
        if (used < arguments.Length && (arguments.GetType() != typeof(object[]) || SingleItemList().Matches(code).Any(match => NumberOf(match) == used)))
            throw new ArgumentException(
                $"The SQL uses {used} of {arguments.Length} arguments, because C# passes each element of an array as a separate argument. {ListAdvice}");

        static int NumberOf(Match match) => int.TryParse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture, out int number) ? number : int.MaxValue;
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

    [GeneratedRegex(@"\?([0-9]+)")]
    private static partial Regex Parameter();

    [GeneratedRegex(@"\bIN\s*\(\s*\?([0-9]+)\s*\)", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex SingleItemList();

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
