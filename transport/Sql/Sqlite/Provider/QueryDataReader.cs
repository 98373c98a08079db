using System.Collections;
using System.Data;
using System.Data.Common;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using DEngine.RemoteSql;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>Reads a query's rows, and handles SQLite's errors as <c>QueryAsync</c> does. For example, corruption halts the replica.</summary>
internal sealed class QueryDataReader(SqliteDataReader rows, QueryConnection connection, Action onClosed) : DbDataReader, IStoredRows
{
    private Action? _onClosed = onClosed;

    public ResultColumn[] Columns => rows.Handle is { } statement ? RowBuffer.ColumnsOf(statement) : [];

    public override int Depth => rows.Depth;

    public override int FieldCount => rows.FieldCount;

    public override bool HasRows => rows.HasRows;

    public override bool IsClosed => rows.IsClosed;

    public override int RecordsAffected => rows.RecordsAffected;

    public override object this[int ordinal] => rows[ordinal];

    public override object this[string name] => rows[name];

    /// <summary>Runs queries with the parameters and the counters of a command.</summary>
    public static QueryDataReader Execute(string sql, DEngineCommand source, QueryConnection connection, Action? onClosed = null)
    {
        (PreparedQueries queries, long startedAt) = (connection.Queries, Stopwatch.GetTimestamp());
        connection.UseCounters(source.Connection!.Counters);

        // SQLite does not prepare an EXPLAIN again after a schema change.
        bool isReusable = source.Statements is [{ Role: StatementRole.Query }];
        SqliteCommand command = queries.Rent(sql, source.Parameters);
        try
        {
            SqliteDataReader rows = Guard(connection, command, static query => query.ExecuteReader());

            // An abort ends the transaction, and the authorizer then rejects only the statements that have to be prepared.
            return connection.IsAborted ? throw QueryRunner.Aborted() : new(rows, connection, OnClosed);
        }
        catch
        {
            queries.Return(command, isReusable: false);
            throw;
        }

        void OnClosed()
        {
            queries.Return(command, isReusable);
            connection.File.Statements.OnEnded(sql, startedAt);
            onClosed?.Invoke();
        }
    }

    public override bool Read() => Guard(connection, rows, static reader => reader.Read());

    public object?[] ReadRow(SqlMemory? memory)
    {
        object?[] values = new object?[rows.FieldCount];
        for (int i = 0; i < values.Length; i++)
        {
            values[i] = RowBuffer.ReadValue(rows.Handle!, i);
            memory?.Add(RowBuffer.BytesOf(values[i]));
        }

        return values;
    }

    public override bool NextResult() => Guard(connection, rows, static reader => reader.NextResult());

    public override void Close()
    {
        try
        {
            rows.Close();
        }
        finally
        {
            Interlocked.Exchange(ref _onClosed, null)?.Invoke();
        }
    }

    public override bool GetBoolean(int ordinal) => rows.GetBoolean(ordinal);

    public override byte GetByte(int ordinal) => rows.GetByte(ordinal);

    public override long GetBytes(int ordinal, long dataOffset, byte[]? buffer, int bufferOffset, int length) =>
        rows.GetBytes(ordinal, dataOffset, buffer, bufferOffset, length);

    public override char GetChar(int ordinal) => rows.GetChar(ordinal);

    public override long GetChars(int ordinal, long dataOffset, char[]? buffer, int bufferOffset, int length) =>
        rows.GetChars(ordinal, dataOffset, buffer, bufferOffset, length);

    public override string GetDataTypeName(int ordinal) => rows.GetDataTypeName(ordinal);

    public override DateTime GetDateTime(int ordinal) => rows.GetDateTime(ordinal);

    public override decimal GetDecimal(int ordinal) => rows.GetDecimal(ordinal);

    public override double GetDouble(int ordinal) => rows.GetDouble(ordinal);

    public override IEnumerator GetEnumerator() => new DbEnumerator(this);

    [return: DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicFields | DynamicallyAccessedMemberTypes.PublicProperties)]
    public override Type GetFieldType(int ordinal) => rows.GetFieldType(ordinal);

    public override T GetFieldValue<T>(int ordinal) => rows.GetFieldValue<T>(ordinal);

    public override float GetFloat(int ordinal) => rows.GetFloat(ordinal);

    public override Guid GetGuid(int ordinal) => rows.GetGuid(ordinal);

    public override short GetInt16(int ordinal) => rows.GetInt16(ordinal);

    public override int GetInt32(int ordinal) => rows.GetInt32(ordinal);

    public override long GetInt64(int ordinal) => rows.GetInt64(ordinal);

    public override string GetName(int ordinal) => rows.GetName(ordinal);

    public override int GetOrdinal(string name) => rows.GetOrdinal(name);

    public override DataTable GetSchemaTable() => rows.GetSchemaTable();

    public override Stream GetStream(int ordinal) => rows.GetStream(ordinal);

    public override string GetString(int ordinal) => rows.GetString(ordinal);

    public override TextReader GetTextReader(int ordinal) => rows.GetTextReader(ordinal);

    public override object GetValue(int ordinal) => rows.GetValue(ordinal);

    public override int GetValues(object[] values) => rows.GetValues(values);

    public override bool IsDBNull(int ordinal) => rows.IsDBNull(ordinal);

    private static TResult Guard<TSource, TResult>(QueryConnection connection, TSource source, Func<TSource, TResult> step)
    {
        try
        {
            return step(source);
        }
        catch (SqliteException failure)
        {
            if (QueryRunner.Translate(connection, failure, CancellationToken.None) is { } translated) throw translated;
            throw;
        }
    }
}
