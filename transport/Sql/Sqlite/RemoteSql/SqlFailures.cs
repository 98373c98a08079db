using System.Text.Json;
using DEngine.RemoteSql;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>Carries the provider's exceptions from the node to a remote caller.</summary>
internal static class SqlFailures
{
    /// <inheritdoc cref="SqlFailure.Of"/>
    public static SqlFailure? Of(Exception error) => error switch
    {
        SqliteException sqlite => new(SqlFailure.Sqlite, error.Message)
        {
            SqliteCodes = (sqlite.SqliteErrorCode, sqlite.SqliteExtendedErrorCode),
            Step = error.Data[StatementCommandType.StepKey] as int? ?? -1,
        },
        RowCountException count => new(SqlFailure.RowCount, error.Message) { Step = count.Step },
        InvalidOperationException or JsonException => new(SqlFailure.InvalidOperation, error.Message),
        _ => SqlFailure.Of(error),
    };

    public static Exception ToException(this SqlFailure failure, CancellationToken cancellationToken) => failure.Code switch
    {
        SqlFailure.Sqlite => new SqliteException(failure.Message, failure.SqliteCodes.Primary, failure.SqliteCodes.Extended)
        {
            Data = { [StatementCommandType.StepKey] = failure.Step < 0 ? null : failure.Step },
        },
        SqlFailure.RowCount => new RowCountException(failure.Step),
        SqlFailure.InvalidOperation => new InvalidOperationException(failure.Message),
        SqlFailure.Canceled => new OperationCanceledException(cancellationToken),
        _ => failure.ToEngineException(),
    };
}
