using System.Data.Common;
using System.Diagnostics;
using DEngine.RemoteSql;

namespace DEngine.Sqlite;

/// <summary>The results of a remote caller's command, which it fetches in batches. Nothing is read ahead, so an idle client costs no work.</summary>
internal sealed class ServedCursor(DEngineCommand command, DbDataReader reader, CallerLimits limits) : IDisposable
{
    private const int BatchBytes = SqlMemory.FreeBytes / 2;

    /// <summary>A query that finds its rows slowly still streams them.</summary>
    private static readonly TimeSpan BatchTime = TimeSpan.FromMilliseconds(200);

    private readonly long _bufferedBytes = limits.Memory.KeepForCursor();
    private TimeSpan _spent = limits.Spent;

    public DEngineCommand Command => command;

    /// <summary>Returns the next batch. If the query fails, the response has the rows before the failure.</summary>
    public SqlResponse Fetch(bool movesToNextResult)
    {
        var response = new SqlResponse { RecordsAffected = reader.RecordsAffected };
        limits.Spent = _spent;
        try
        {
            // Buffered rows may be those of a committed write, so reading them must not fail.
            _ = reader is BufferedDataReader ? Read() : limits.Run(_ => Read());
        }
        catch (Exception error) when (SqlFailures.Of(error) is { } failure)
        {
            return response with { Failure = failure };
        }
        finally
        {
            _spent = limits.Spent;
        }

        return response with { KeepsCursor = response.Remainder != SqlRemainder.Nothing || command.HoldsSnapshot };

        SqlResponse Read()
        {
            if (movesToNextResult && !reader.NextResult()) return response;
            response = response with { Columns = ((IStoredRows)reader).Columns };
            SqlRemainder remainder = ReadRows(response.Rows) ? SqlRemainder.Rows
                : command.Statements.Count > 1 && response.Columns.Length > 0 ? SqlRemainder.Results
                : SqlRemainder.Nothing;
            return response = response with { Remainder = remainder };
        }
    }

    public void Dispose()
    {
        limits.Memory.Release(_bufferedBytes);
        command.Dispose();
    }

    /// <returns>False if the result has ended.</returns>
    private bool ReadRows(List<object?[]> rows)
    {
        long start = Stopwatch.GetTimestamp();
        for (long bytes = 0; rows.Count == 0 || (bytes < BatchBytes && Stopwatch.GetElapsedTime(start) < BatchTime);)
        {
            if (!reader.Read()) return false;
            rows.Add(((IStoredRows)reader).ReadRow(limits.Memory));
            foreach (object? value in rows[^1]) bytes += RowBuffer.BytesOf(value);
        }

        return true;
    }
}
