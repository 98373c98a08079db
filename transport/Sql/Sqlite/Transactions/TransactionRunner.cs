using System.Diagnostics.CodeAnalysis;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using DEngine.Core.StateMachine;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>The result of a write in a transaction.</summary>
/// <param name="Statement">The write as it is logged, with the inputs that it has used, and the hash of this result.</param>
/// <param name="Changes">The number of changed rows, or null if the statement is not an INSERT, UPDATE or DELETE.</param>
/// <param name="LastRowid">The rowid of the last inserted row, or 0 if there is none.</param>
/// <param name="Violation">The constraint that the write has violated, or null if it has succeeded.</param>
internal readonly record struct StatementOutcome(LoggedStatement Statement, int? Changes, long LastRowid, SqliteException? Violation);

/// <summary>
/// Runs the writes of one transaction after another, in the same way in a trial and on a replica. Its behavior is replicated, so any change to it needs a new
/// feature level. From its first schema change on, a transaction has the rules of a migration, whose checks run when it completes.
/// </summary>
internal sealed class TransactionRunner(SqliteConnection connection, SqlHandlerRunner handlers)
{
    /// <summary>These exact texts are writes that turn foreign keys off and on. They count as schema changes, so the commit verifies the keys.</summary>
    public const string KeysOff = "PRAGMA foreign_keys = OFF", KeysOn = "PRAGMA foreign_keys = ON";

    private readonly HashedRows _rows = new();
    private SqlScope _scope;

    public void Begin(in ApplyContext context)
    {
        _scope = SqlScope.Command;
        handlers.Begin(context);
    }

    /// <summary>Runs a write. After an exception, the write may have left changes, so the transaction cannot continue on this connection.</summary>
    /// <param name="sql">One statement.</param>
    /// <param name="values">The values of its parameters.</param>
    /// <param name="inputs">Its other inputs.</param>
    /// <param name="rows">Receives the rows of RETURNING, or is null if only their hash is needed.</param>
    public StatementOutcome Run(string sql, object?[] values, StatementInputs inputs, RowBuffer? rows)
    {
        SqlToken first = SqlTokenizer.Read(sql).FirstOrDefault();
        bool changesSchema = first.IsName("CREATE", "ALTER", "DROP", "REINDEX") || sql is KeysOff or KeysOn;
        if (_scope == SqlScope.Command && (changesSchema || sql.Contains("sqlite_sequence", StringComparison.OrdinalIgnoreCase)))
        {
            _scope = SqlScope.Migration;
            handlers.BeginSchemaChanges();
        }

        if (sql is KeysOff or KeysOn)
        {
            connection.Configure(raw.SQLITE_DBCONFIG_ENABLE_FKEY, isEnabled: sql == KeysOn);
            return new StatementOutcome(new LoggedStatement(sql, [], Inputs: default, Hash: 0), Changes: null, LastRowid: 0, Violation: null);
        }

        SqliteException? violation = null;
        _rows.Begin(rows);
        try
        {
            handlers.RunStatement(sql, values, inputs, _rows, _scope);
        }
        catch (SqliteException failure) when (failure.SqliteErrorCode == raw.SQLITE_CONSTRAINT && handlers.IsInTransaction && !changesSchema)
        {
            violation = failure;
        }

        // A schema change leaves the counters of SQLite's own statements, which depend on the connection.
        bool hasCounters = !changesSchema && !first.Is("ANALYZE");
        (int changes, long rowid) = hasCounters ? (raw.sqlite3_changes(connection.Handle), raw.sqlite3_last_insert_rowid(connection.Handle)) : (0, 0);
        int hash = _rows.Complete(changes, rowid, violation?.SqliteExtendedErrorCode ?? 0);
        return new StatementOutcome(new LoggedStatement(sql, values, handlers.UsedInputs, hash), hasCounters ? changes : null, rowid, violation);
    }

    /// <summary>Runs a logged write again, and returns whether its result is the same.</summary>
    public bool Repeat(LoggedStatement statement) => Run(statement.Sql, statement.Values, statement.Inputs, rows: null).Statement.Hash == statement.Hash;

    /// <summary>Runs the checks of a commit, and keeps the transaction's changes if they pass. A failure of this node is thrown.</summary>
    /// <param name="failure">A failure for which the transaction is rolled back without the checks, or null if there is none.</param>
    /// <returns>The failure for which the transaction was rolled back, or null.</returns>
    [SuppressMessage("Design", "CA1031", Justification = "The handler runner rethrows an exception that is local to this node.")]
    public Exception? Complete(Exception? failure = null)
    {
        try
        {
            if (failure is null && _scope == SqlScope.Migration) handlers.VerifySchemaChanges();
        }
        catch (Exception thrown)
        {
            failure = thrown;
        }

        failure = handlers.End(failure, _scope);
        if (_scope == SqlScope.Migration) handlers.EndSchemaChanges();
        return failure;
    }

    /// <summary>Runs a whole transaction on a replica.</summary>
    /// <returns>The failure for which the transaction was rolled back, or null.</returns>
    [SuppressMessage("Design", "CA1031", Justification = "The handler runner rethrows an exception that is local to this node.")]
    public Exception? TryApply(in ApplyContext context, List<LoggedStatement> statements)
    {
        Begin(context);
        handlers.StartTimeLimit(SqlScope.Command);
        Exception? failure = null;
        try
        {
            if (!statements.TrueForAll(Repeat)) failure = new SqliteException("A statement has another result than in its trial.", raw.SQLITE_ERROR);
        }
        catch (Exception thrown)
        {
            failure = thrown;
        }

        return Complete(failure);
    }

    /// <summary>Hashes the rows of a write. Integers are hashed in the machine's byte order, which is little-endian on every supported platform.</summary>
    private sealed class HashedRows : RowHandler
    {
        private readonly XxHash32 _hash = new();
        private RowBuffer? _buffer;

        public override bool NeedsReader => false;

        public void Begin(RowBuffer? buffer)
        {
            _hash.Reset();
            _buffer = buffer;
        }

        public override void Read(SqliteDataReader row) => Read(row.Handle!);

        public override void Read(sqlite3_stmt row)
        {
            _buffer?.Add(row);
            for (int i = 0, count = raw.sqlite3_column_count(row); i < count; i++)
            {
                int type = raw.sqlite3_column_type(row, i);
                ReadOnlySpan<byte> bytes = type is raw.SQLITE_TEXT or raw.SQLITE_BLOB ? raw.sqlite3_column_blob(row, i) : default;
                Add(type, type switch
                {
                    raw.SQLITE_INTEGER => raw.sqlite3_column_int64(row, i),
                    raw.SQLITE_FLOAT => BitConverter.DoubleToInt64Bits(raw.sqlite3_column_double(row, i)),
                    _ => bytes.Length,
                });
                _hash.Append(bytes);
            }
        }

        public override void OnCompleted(sqlite3_stmt statement) => _buffer?.Describe(statement);

        public int Complete(int changes, long rowid, int errorCode)
        {
            _buffer = null;
            Add(changes, rowid, errorCode);
            return unchecked((int)_hash.GetCurrentHashAsUInt32());
        }

        private void Add(params ReadOnlySpan<long> numbers) => _hash.Append(MemoryMarshal.AsBytes(numbers));
    }
}
