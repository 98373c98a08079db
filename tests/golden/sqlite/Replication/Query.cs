using System.Diagnostics;
using System.Text.Json;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace ReplicatedSqlite;

/// <summary>The answer to a <see cref="Query"/>.</summary>
internal sealed record Rows(string[] Columns, List<object?[]> Values);

/// <summary>The caller's mistake.</summary>
internal sealed class BadQueryException(string message) : Exception(message);

/// <summary>A <c>SELECT</c> from a caller, with the values of <c>?1</c>, <c>?2</c> and so on. It can only read. Limits on its time and size catch mistakes.</summary>
internal sealed record Query(string Sql, JsonElement[]? Parameters = null)
{
    private const int BytesMax = 8 << 20, ValueBytesMax = 2 << 20, ColumnsMax = 100, ValueOverheadBytes = 32, StepsBetweenLooks = 1000;

    /// <summary>While a query runs, SQLite cannot shorten its write-ahead log.</summary>
    private static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(10);

    public Rows Run(SqliteConnection connection, CancellationToken cancellationToken)
    {
        // SQLite ends a statement there, and the provider would try the rest for ever.
        if (Sql.Contains('\0', StringComparison.Ordinal)) throw new BadQueryException("The SQL has a NUL character.");

        // This loads the schema, which the limits below are not meant for.
        raw.sqlite3_exec(connection.Handle, "SELECT count(*) FROM sqlite_schema");

        // A read-only connection could still ATTACH other files, or write one by VACUUM INTO.
        raw.sqlite3_set_authorizer(connection.Handle, (delegate_authorizer)OnlyReads, null);
        raw.sqlite3_limit(connection.Handle, raw.SQLITE_LIMIT_LENGTH, ValueBytesMax);
        raw.sqlite3_limit(connection.Handle, raw.SQLITE_LIMIT_COLUMN, ColumnsMax);
        long began = Stopwatch.GetTimestamp();
        raw.sqlite3_progress_handler(
            connection.Handle, StepsBetweenLooks, _ => cancellationToken.IsCancellationRequested || Stopwatch.GetElapsedTime(began) > TimeMax ? 1 : 0, null);

        using var command = new SqliteCommand(Sql, connection);
        try
        {
            foreach (JsonElement parameter in Parameters ?? []) command.Parameters.AddWithValue($"?{command.Parameters.Count + 1}", ValueOf(parameter));
            using SqliteDataReader reader = command.ExecuteReader();
            Rows rows = ReadAll(reader);
            return reader.NextResult() ? throw new BadQueryException("A query is one statement.") : rows;
        }
        catch (SqliteException failure) when (failure.SqliteErrorCode == raw.SQLITE_INTERRUPT)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new BadQueryException($"The query takes longer than {TimeMax.TotalSeconds} s.");
        }
        catch (Exception failure) when (failure is InvalidOperationException or SqliteException { SqliteErrorCode: raw.SQLITE_ERROR or raw.SQLITE_AUTH or raw.SQLITE_TOOBIG or raw.SQLITE_MISMATCH })
        {
            throw new BadQueryException(failure is SqliteException { SqliteErrorCode: raw.SQLITE_AUTH } ? "A query can only SELECT." : failure.Message);
        }
    }

    private static int OnlyReads(object state, int action, utf8z first, utf8z second, utf8z database, utf8z trigger) =>
        action is raw.SQLITE_SELECT or raw.SQLITE_READ or raw.SQLITE_FUNCTION or raw.SQLITE_RECURSIVE ? raw.SQLITE_OK : raw.SQLITE_DENY;

    private static object ValueOf(JsonElement parameter) => parameter.ValueKind switch
    {
        JsonValueKind.String => parameter.GetString()!,
        JsonValueKind.Number => parameter.TryGetInt64(out long whole) ? (object)whole : parameter.GetDouble(),
        JsonValueKind.True or JsonValueKind.False => parameter.GetBoolean(),
        JsonValueKind.Null => DBNull.Value,
        _ => throw new BadQueryException("A parameter is a text, a number, true, false or null."),
    };

    private static Rows ReadAll(SqliteDataReader reader)
    {
        var rows = new Rows([.. Enumerable.Range(0, reader.FieldCount).Select(reader.GetName)], []);
        for (long bytes = 0; reader.Read();)
        {
            object?[] row = new object?[reader.FieldCount];
            for (int i = 0; i < row.Length; i++)
            {
                // JSON has no infinite numbers.
                row[i] = reader.GetValue(i) is not (DBNull or double.PositiveInfinity or double.NegativeInfinity) and var value ? value : null;
                bytes += ValueOverheadBytes + ((row[i] as string)?.Length ?? (row[i] as byte[])?.Length ?? 0);
                if (bytes > BytesMax) throw new BadQueryException($"The answer has more than {BytesMax >> 20} MiB. Ask for less, as with LIMIT.");
            }

            rows.Values.Add(row);
        }

        return rows;
    }
}
