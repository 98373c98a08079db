using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// The SQL functions that EF Core's SQLite provider expects, for decimals and regular expressions. Commands do not use the provider's own, because replicas
/// must agree even if they have different versions of EF Core.
/// </summary>
internal static class ProviderFunctions
{
    private const string Collation = "EF_DECIMAL";

    /// <summary>Nothing can interrupt a match, but the replica may be waiting for a query in a transaction, and a remote query has a time limit.</summary>
    private static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(1);

    public static void RegisterForCommands(SqliteConnection connection, Func<bool> isQuery) => Register(
        connection, (text, pattern) => isQuery() ? IsMatchInTime(text, pattern) : IsMatchInCommand(text, pattern));

    public static void RegisterForQueries(SqliteConnection connection, Func<bool> hasTimeLimit) =>
        Register(connection, (text, pattern) => hasTimeLimit() ? IsMatchInTime(text, pattern) : Regex.IsMatch(text, pattern));

    private static bool IsMatchInTime(string text, string pattern) => Regex.IsMatch(text, pattern, RegexOptions.None, MatchTimeout);

    /// <summary>
    /// Backtracking could block the database for an unlimited time, so a command fails if its pattern needs it. The process's default timeout does not apply,
    /// because it would fail the command only on a slow node.
    /// </summary>
    private static bool IsMatchInCommand(string text, string pattern)
    {
        try
        {
            return Regex.IsMatch(text, pattern, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant, Regex.InfiniteMatchTimeout);
        }
        catch (OutOfMemoryException failure)
        {
            // SQLITE_NOMEM halts the replica. Any other error code would roll the command back on this node alone.
            throw new SqliteException(failure.Message, raw.SQLITE_NOMEM);
        }
    }

    private static void Register(SqliteConnection connection, Func<string, string, bool> isMatch)
    {
        AddOperator("ef_add", static (left, right) => left + right);
        AddOperator("ef_multiply", static (left, right) => left * right);
        AddOperator("ef_divide", static (left, right) => right == 0 ? null : left / right);
        AddOperator("ef_mod", static (left, right) => right == 0 ? null : left % right);
        connection.CreateFunction("ef_negate", static (decimal? value) => -value);
        connection.CreateFunction("ef_compare", static (decimal? left, decimal? right) => right is null ? null : left?.CompareTo(right.Value));
        AddAggregate("ef_sum", decimal.Add);
        AddAggregate("ef_min", Math.Min);
        AddAggregate("ef_max", Math.Max);
        connection.CreateAggregate(
            "ef_avg", (Sum: 0m, Count: 0L),
            static ((decimal Sum, long Count) total, decimal? value) => value is { } term ? (total.Sum + term, total.Count + 1) : total,
            static total => total.Count == 0 ? (decimal?)null : total.Sum / total.Count);
        connection.CreateCollation(Collation, static (left, right) => Nullable.Compare(TryParse(left), TryParse(right)));
        connection.CreateFunction("regexp", (string? pattern, string? text) => pattern is null || text is null ? (bool?)null : isMatch(text, pattern));

        void AddOperator(string name, Func<decimal?, decimal?, decimal?> compute) => connection.CreateFunction(name, compute);

        void AddAggregate(string name, Func<decimal, decimal, decimal> combine) => connection.CreateAggregate(
            name, (decimal? total, decimal? value) => total is { } left && value is { } right ? combine(left, right) : total ?? value);
    }

    /// <summary>An exception in a collation would end the process, so text that is not a number sorts first.</summary>
    private static decimal? TryParse(string text) =>
        decimal.TryParse(text, NumberStyles.Number | NumberStyles.AllowExponent, CultureInfo.InvariantCulture, out decimal value) ? value : null;
}
