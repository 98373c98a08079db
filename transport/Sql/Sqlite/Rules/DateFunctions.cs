using System.Globalization;
using System.Text;
using DEngine.Core.StateMachine;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>The meaning of an argument of a date function.</summary>
internal enum DateArgument
{
    Other,
    Time,
    Modifier,
}

/// <summary>
/// Evaluates SQLite's date functions without this node's clock and time zone. A connection cannot call a built-in function that it has replaced, so the
/// arguments are checked and then passed to a second, in-memory connection.
/// </summary>
internal sealed class DateFunctions(CurrentTimeGuard timeGuard) : IDisposable
{
    public const string TimeZoneMessage = "The modifiers 'localtime' and 'utc' depend on the node's time zone. Store dates in UTC.";

    public const string RepeatableMessage =
        "The time values 'now' and 'subsec' cannot be used in an index, a generated column or a check, not even as data. Store the time itself in a column.";

    public static readonly string[] Names = ["date", "time", "datetime", "julianday", "unixepoch", "strftime", "timediff"];
    public static readonly string[] CurrentTimeValues = ["now", "subsec", "subsecond"], TimeZoneModifiers = ["localtime", "utc"];

    /// <summary>The calls that mean the current time, each with its number of arguments and the built-in function that formats that time.</summary>
    public static readonly (string Name, int Arguments, string BuiltIn)[] CurrentTimeForms =
    [
        ("current_date", 0, "date"), ("current_time", 0, "time"), ("current_timestamp", 0, "datetime"), ("date", 0, "date"), ("time", 0, "time"),
        ("datetime", 0, "datetime"), ("julianday", 0, "julianday"), ("unixepoch", 0, "unixepoch"), ("strftime", 1, "strftime"),
    ];

    private static readonly string LegacyNowMessage =
        "The time values 'now' and 'subsec' read the node's clock. Use CURRENT_TIMESTAMP, or pass context.UtcNow as a parameter."
        + RuleSet.AfterUpgrade("they mean the command's time");

    private readonly Dictionary<(string Name, int Arguments), sqlite3_stmt> _statements = [];
    private SqliteConnection? _connection;

    /// <summary>Gets or sets whether the running statement is a query, whose result may depend on the node.</summary>
    public bool AllowsTimeZone { get; set; }

    public static DateArgument RoleOf(string function, int position) => (function, position) switch
    {
        ("strftime", 0) => DateArgument.Other,
        ("strftime", 1) or ("timediff", _) => DateArgument.Time,
        _ => !Names.Contains(function) ? DateArgument.Other : position == 0 ? DateArgument.Time : DateArgument.Modifier,
    };

    public static bool IsCurrentTime(ReadOnlySpan<byte> text) => IsAnyOf(text, CurrentTimeValues);

    /// <summary>Calls a built-in function, and sets its result.</summary>
    /// <param name="name">The name of the built-in function.</param>
    /// <param name="result">Receives the result.</param>
    /// <param name="arguments">The arguments of the call.</param>
    /// <param name="entry">Provides the current time.</param>
    /// <param name="appendsNow">Whether to append the current time to the arguments.</param>
    public void Evaluate(string name, sqlite3_context result, sqlite3_value[] arguments, ApplyContext entry, bool appendsNow = false)
    {
        // The time value 'subsec' means 'now' with the modifier 'subsec'.
        bool appendsSubsec = false;
        for (int i = 0; i < arguments.Length; i++)
        {
            ReadOnlySpan<byte> text = TextOf(arguments[i]);
            DateArgument role = RoleOf(name, i);
            if (role == DateArgument.Modifier && !AllowsTimeZone && IsAnyOf(text, TimeZoneModifiers)) throw WriteRules.Reject(TimeZoneMessage);
            if (role != DateArgument.Time || !IsCurrentTime(text)) continue;
            if (!timeGuard.AllowsNow) throw WriteRules.Reject(RuleSet.Of(entry.Level).AcceptsOrdinarySql ? RepeatableMessage : LegacyNowMessage);
            timeGuard.OnNowUsed(name);
            appendsSubsec = name != "timediff" && !IsAnyOf(text, "now");
        }

        SqliteConnection connection = _connection ??= Connections.Open(":memory:", SqliteOpenMode.Memory);
        int count = arguments.Length + (appendsNow || appendsSubsec ? 1 : 0);
        if (!_statements.TryGetValue((name, count), out sqlite3_stmt? call))
            _statements[(name, count)] = call = connection.Prepare($"SELECT {name}({string.Join(", ", Enumerable.Repeat("?", count))})");

        for (int i = 0; i < arguments.Length; i++)
        {
            ReadOnlySpan<byte> text = TextOf(arguments[i]);
            connection.Check(raw.sqlite3_value_type(arguments[i]) switch
            {
                raw.SQLITE_INTEGER => raw.sqlite3_bind_int64(call, i + 1, raw.sqlite3_value_int64(arguments[i])),
                raw.SQLITE_FLOAT => raw.sqlite3_bind_double(call, i + 1, raw.sqlite3_value_double(arguments[i])),
                raw.SQLITE_NULL => raw.sqlite3_bind_null(call, i + 1),
                _ when IsCurrentTime(text) && RoleOf(name, i) == DateArgument.Time => raw.sqlite3_bind_text(call, i + 1, Format(entry.UtcNow)),
                _ => raw.sqlite3_bind_text(call, i + 1, text),
            });
        }

        if (count > arguments.Length) connection.Check(raw.sqlite3_bind_text(call, count, appendsNow ? Format(entry.UtcNow) : "subsec"));
        if (raw.sqlite3_step(call) == raw.SQLITE_ROW) CopyResult(call, result);
        connection.Check(raw.sqlite3_reset(call));
    }

    public void Dispose()
    {
        foreach (sqlite3_stmt statement in _statements.Values) statement.Dispose();
        _connection?.Dispose();
    }

    private static string Format(DateTimeOffset time) => time.ToString("yyyy-MM-dd HH:mm:ss.fff", CultureInfo.InvariantCulture);

    private static ReadOnlySpan<byte> TextOf(sqlite3_value value) =>
        raw.sqlite3_value_type(value) is raw.SQLITE_TEXT or raw.SQLITE_BLOB ? raw.sqlite3_value_blob(value) : default;

    private static bool IsAnyOf(ReadOnlySpan<byte> text, params ReadOnlySpan<string> words)
    {
        // SQLite reads the argument only up to a NUL character.
        if (text.IndexOf((byte)0) is >= 0 and var end) text = text[..end];
        foreach (string word in words)
        {
            if (Ascii.EqualsIgnoreCase(text, word)) return true;
        }

        return false;
    }

    private static void CopyResult(sqlite3_stmt call, sqlite3_context result)
    {
        int type = raw.sqlite3_column_type(call, 0);
        if (type == raw.SQLITE_INTEGER) raw.sqlite3_result_int64(result, raw.sqlite3_column_int64(call, 0));
        else if (type == raw.SQLITE_FLOAT) raw.sqlite3_result_double(result, raw.sqlite3_column_double(call, 0));
        else if (type == raw.SQLITE_NULL) raw.sqlite3_result_null(result);
        else if (raw.sqlite3_column_blob(call, 0) is { IsEmpty: false } text) raw.sqlite3_result_text(result, text);
        else raw.sqlite3_result_text(result, "");
    }
}
