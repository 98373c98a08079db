using System.Globalization;
using DEngine.Core.StateMachine.Named;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>The reasons to reject a command. The values are stored in replies.</summary>
internal enum RejectionKind
{
    /// <summary>A statement failed. The detail is SQLite's extended result code.</summary>
    Sql = 'S',

    /// <summary>The handler threw. The detail is the name of the exception's type.</summary>
    Exception = 'E',

    /// <summary>The command requires a migration that has failed. The detail is its version.</summary>
    Version = 'V',

    /// <summary>The command threw a <see cref="RowCountException"/>. The detail is its step.</summary>
    RowCount = 'C',

    /// <summary>The bytes are not a command.</summary>
    Malformed = 'M',

    /// <inheritdoc cref="EngineRejection.Busy"/>
    Busy = EngineRejection.Busy,

    /// <inheritdoc cref="EngineRejection.Skipped"/>
    Skipped = EngineRejection.Skipped,

    /// <inheritdoc cref="EngineRejection.Barred"/>
    Barred = EngineRejection.Barred,
}

/// <summary>Describes a command that changed nothing, in terms that are the same on every node.</summary>
/// <param name="Kind">The reason.</param>
/// <param name="Index">The log index of the command, by which a node finds its own exception in <see cref="RecentFailures"/>.</param>
/// <param name="Detail">See <see cref="RejectionKind"/>.</param>
internal sealed record CommandRejection(RejectionKind Kind, long Index, string Detail = "")
{
    private const string MigrationAdvice = " The schema is unchanged. Fix the rows and call MigrateAsync, or add a migration that replaces the failed one.";
    private const string RejectedMigrationAdvice = " The schema is unchanged. The inner exception says what is not supported. If that "
        + "migration is already deployed, keep it, and add a later one that removes the unsupported object, or that replaces the migration (AddMigration with "
        + "replaces). A new cluster runs all migrations together, and checks only their result.";

    private static readonly string NotAllowed = raw.SQLITE_AUTH.ToString(CultureInfo.InvariantCulture);

    /// <summary>Gets whether the cause may be corruption on the node that has replied, which SQLite reports like an outdated FTS5 index.</summary>
    public bool MayBeLocal => Kind == RejectionKind.Sql && int.Parse(Detail, CultureInfo.InvariantCulture) == raw.SQLITE_CORRUPT_VTAB;

    public static CommandRejection Of(long index, Exception failure) => failure switch
    {
        SqliteException sql => new(RejectionKind.Sql, index, sql.SqliteExtendedErrorCode.ToString(CultureInfo.InvariantCulture)),
        RowCountException conflict => new(RejectionKind.RowCount, index, conflict.Step.ToString(CultureInfo.InvariantCulture)),
        _ => new(RejectionKind.Exception, index, failure.GetType().Name),
    };

    /// <param name="local">What this node knows about the failure, or null if it has not run the command.</param>
    /// <param name="isMigration">Whether the caller asked for a migration. The first command of a cluster runs one too.</param>
    public Exception ToException(LocalFailure? local, bool isMigration = false)
    {
        string subject = local?.Migration is { } versions ? $"The migration from version {versions.From} to {versions.To}"
            : isMigration ? "The migration" : "The command";
        string advice = !isMigration && local?.Migration is null ? ""
            : Kind == RejectionKind.Sql && Detail == NotAllowed ? RejectedMigrationAdvice : MigrationAdvice;
        Exception? cause = local?.Cause;
        return Kind switch
        {
            RejectionKind.Sql => ToSqlException(int.Parse(Detail, CultureInfo.InvariantCulture), subject, advice, cause),
            RejectionKind.Exception => new ApplyFailedException($"{subject} threw {Detail}, and was rolled back.{advice} {cause?.Message}".TrimEnd())
            {
                ExceptionType = Detail,
                ExceptionMessage = cause?.Message,
            },
            RejectionKind.RowCount => new RowCountException(int.Parse(Detail, CultureInfo.InvariantCulture)),
            RejectionKind.Version => new InvalidRequestException(
                $"The command requires version {Detail} of the schema, but the migration has failed. Call MigrateAsync, which retries it and reports the "
                + "cause."),
            RejectionKind.Skipped => new SqlCommandException(
                $"{subject} at entry {Index} was canceled or skipped, by an operator or for the database's time limit. Nothing was written.",
                raw.SQLITE_INTERRUPT),
            RejectionKind.Barred => new SqlCommandException(
                $"The migration was not run, because the same one was canceled or skipped at entry {Index}. The schema is unchanged. Change the migration, or "
                + "allow it to run again with `dengine machine raise NAME`.", raw.SQLITE_ABORT),
            _ => new InvalidRequestException("The bytes are not a command of this database. Send commands with SendAsync."),
        };
    }

    private static SqlCommandException ToSqlException(int code, string subject, string advice, Exception? cause)
    {
        string reason = code switch
        {
            raw.SQLITE_CONSTRAINT_CHECK => "it violates a CHECK constraint",
            raw.SQLITE_CONSTRAINT_FOREIGNKEY => "it violates a foreign key",
            raw.SQLITE_CONSTRAINT_NOTNULL => "it violates a NOT NULL constraint",
            raw.SQLITE_CONSTRAINT_PRIMARYKEY or raw.SQLITE_CONSTRAINT_UNIQUE or raw.SQLITE_CONSTRAINT_ROWID => "a row with that key already exists",
            raw.SQLITE_AUTH => "its SQL cannot be replicated",
            raw.SQLITE_TOOBIG => "a value is too large",
            _ when (code & 0xFF) == raw.SQLITE_CONSTRAINT => "it violates a constraint",
            _ => "an SQL statement failed",
        };
        return new SqlCommandException($"{subject} was rolled back, because {reason} (SQLite result code {code}).{advice}", code, cause);
    }
}
