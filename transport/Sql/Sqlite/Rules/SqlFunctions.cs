using System.Diagnostics.CodeAnalysis;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Replaces the SQL functions whose results would differ between nodes. Unlike the authorizer, a replacement also applies to column defaults.
/// </summary>
internal sealed class SqlFunctions(CurrentTimeGuard timeGuard) : IDisposable
{
    /// <summary>The functions that depend on the connection's history or on the build of SQLite, each with its number of arguments.</summary>
    private static readonly (string Name, int Arguments, string Advice)[] Rejected =
    [
        ("total_changes", 0, "Use the result of Execute."),
        ("sqlite_version", 0, ""), ("sqlite_source_id", 0, ""), ("fts5_source_id", 0, ""), ("sqlite_compileoption_get", 1, ""),
        ("sqlite_compileoption_used", 1, ""), ("sqlite_offset", 1, ""), ("fts3_tokenizer", 1, ""), ("fts3_tokenizer", 2, ""),
    ];

    private readonly DateFunctions _dates = new(timeGuard);
    private ApplyContext _context;
    private DeterministicRandom _random;
    private bool _isSeeded;

    /// <summary>The inputs of the running statement of a transaction, or null in any other command.</summary>
    private StatementInputs? _inputs;

    /// <summary>Gets those of the running statement's inputs that it has used.</summary>
    public StatementInputs UsedInputs { get; private set; }

    /// <summary>Gets whether the running statement is a query in a transaction, whose result may depend on the node.</summary>
    public bool IsQuery { get; private set; }

    /// <summary>Returns why a function cannot be called, or null if it can.</summary>
    public static string? FindViolation(string name, int arguments) =>
        Array.Find(Rejected, function => function.Name == name && function.Arguments == arguments).Advice is { } advice
            ? $"{name}() can differ between nodes. {advice}".TrimEnd()
            : null;

    /// <summary>Sets the log entry that the date and the random numbers come from.</summary>
    public void Enter(ApplyContext context) => (_context, _isSeeded, _inputs) = (context, false, null);

    /// <summary>Sets the inputs of a statement in a transaction, which replace those of the log entry.</summary>
    public void Enter(StatementInputs inputs, bool isQuery)
    {
        (_context, _isSeeded, _inputs, UsedInputs) = (_context with { DateMs = inputs.DateMs }, false, inputs, default);
        IsQuery = _dates.AllowsTimeZone = isQuery;
    }

    public void Register(SqliteConnection connection)
    {
        foreach ((string name, int arguments, _) in Rejected)
        {
            Add(connection, name, arguments, (result, _) => raw.sqlite3_result_text(result, (name, IsQuery) switch
            {
                ("sqlite_version", true) => raw.sqlite3_libversion(),
                ("sqlite_source_id", true) => raw.sqlite3_sourceid(),
                _ => throw WriteRules.Reject(FindViolation(name, arguments)!),
            }));
        }

        Add(connection, "last_insert_rowid", 0, (result, _) => ReturnCounter(result, "last_insert_rowid", ReadLastRowid(connection)));
        Add(connection, "changes", 0, (result, _) => ReturnCounter(result, "changes", ReadChanges(connection)));
        Add(connection, RowidLimit.Function, 0, (_, _) => throw WriteRules.Reject(RowidLimit.Message));
        Add(connection, "random", 0, (result, _) => raw.sqlite3_result_int64(result, NextInteger()));
        Add(connection, "randomblob", 1, RandomBlob);

        foreach (string name in DateFunctions.Names)
            Add(connection, name, -1, (result, arguments) => _dates.Evaluate(name, result, arguments, UseDate()), raw.SQLITE_DETERMINISTIC);

        // These are not declared deterministic, so SQLite rejects them in indexes and generated columns. It prefers them to the variadic forms above.
        foreach ((string name, int count, string builtIn) in DateFunctions.CurrentTimeForms)
            Add(connection, name, count, (result, arguments) => _dates.Evaluate(builtIn, result, arguments, UseDate(), appendsNow: true));
    }

    public void Dispose() => _dates.Dispose();

    [SuppressMessage("Design", "CA1031", Justification = "An exception must not unwind through SQLite.")]
    private static void Add(SqliteConnection connection, string name, int arguments, Action<sqlite3_context, sqlite3_value[]> function, int flags = 0)
    {
        connection.Check(raw.sqlite3_create_function(connection.Handle, name, arguments, flags, null, Call));

        void Call(sqlite3_context result, object state, sqlite3_value[] values)
        {
            try
            {
                function(result, values);
            }
            catch (Exception failure)
            {
                int code = failure is SqliteException sql ? sql.SqliteErrorCode : SqliteErrors.IsSameOnEveryNode(failure) ? raw.SQLITE_ERROR : raw.SQLITE_NOMEM;
                raw.sqlite3_result_error(result, failure.Message);
                raw.sqlite3_result_error_code(result, code);
            }
        }
    }

    private ApplyContext UseDate()
    {
        UsedInputs = UsedInputs with { DateMs = _context.DateMs };
        return _context;
    }

    /// <summary>SQLite's counters are reset before each statement of a transaction, so 0 stands for the value from before that statement.</summary>
    private long ReadLastRowid(SqliteConnection connection) => raw.sqlite3_last_insert_rowid(connection.Handle) is not 0 and var own ? own
        : (UsedInputs = UsedInputs with { LastRowid = _inputs?.LastRowid ?? 0 }).LastRowid;

    private long ReadChanges(SqliteConnection connection) => raw.sqlite3_changes(connection.Handle) is not 0 and var own ? own
        : (UsedInputs = UsedInputs with { Changes = _inputs?.Changes ?? 0 }).Changes;

    private void ReturnCounter(sqlite3_context result, string name, long value)
    {
        if (!RuleSet.Of(_context.Level).HasChangeCounters)
            throw WriteRules.Reject($"{name}() can differ between nodes. Use RETURNING, or the result of Execute.{RuleSet.AfterUpgrade("it works")}");
        raw.sqlite3_result_int64(result, value);
    }

    /// <summary>Like SQLite, this never returns the smallest integer, on which abs() would overflow.</summary>
    private long NextInteger()
    {
        if (!_isSeeded)
        {
            long seed = _inputs?.Seed ?? 0;
            for (int i = 0; i < 4 && _inputs is null; i++) seed = (seed << 16) | (uint)_context.NextRandom(1 << 16);
            (_random, _isSeeded, UsedInputs) = (new DeterministicRandom(unchecked((ulong)seed)), true, UsedInputs with { Seed = seed });
        }

        return Math.Max((long)_random.NextUInt64(), -long.MaxValue);
    }

    private void RandomBlob(sqlite3_context result, sqlite3_value[] arguments)
    {
        long length = Math.Max(raw.sqlite3_value_int64(arguments[0]), 1);
        if (length > WriteConnection.MaxValueBytes) throw new SqliteException("The result of randomblob() is too large.", raw.SQLITE_TOOBIG);
        byte[] bytes = new byte[length];
        long bits = 0;
        for (int i = 0; i < bytes.Length; i++, bits >>= 8)
        {
            if (i % sizeof(long) == 0) bits = NextInteger();
            bytes[i] = (byte)bits;
        }

        raw.sqlite3_result_blob(result, bytes);
    }
}
