using System.Diagnostics;
using System.Globalization;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Stops the SQL of a command or migration. On the database's thread, it does so only when the engine interrupts the command. Anywhere else, that is in a tool
/// or below feature level 0.9, nobody could cancel it, so it has a time limit. Time differs between nodes, so that halts the replica instead of rejecting the
/// command. A replica that was fast enough keeps running, and the others copy its state.
/// </summary>
/// <param name="settings">Has the limits.</param>
/// <param name="isInterrupted">Stops a statement of a trial, which has no time limit here. It is null on a replica.</param>
internal sealed class TimeLimit(DatabaseSettings settings, Func<bool>? isInterrupted)
{
    private const int StepsBetweenChecks = 200;

    /// <summary>A longer gap between two checks counts as this much, so that a suspended process does not halt when it continues.</summary>
    private static readonly TimeSpan MaxGap = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan DefaultForCommands = TimeSpan.FromSeconds(15), DefaultForMigrations = TimeSpan.FromMinutes(10);

    private TimeSpan _limit, _elapsed;
    private bool _wasInterrupted;
    private long _checkedAt;
    private string? _setting;

    public void Register(SqliteConnection connection) => raw.sqlite3_progress_handler(connection.Handle, StepsBetweenChecks, _ => IsExceeded() ? 1 : 0, null);

    public void Start(SqlScope scope, RuleSet rules)
    {
        (_limit, _setting) = scope == SqlScope.Command && rules.LimitsCommandTime
            ? (settings.TimeLimitOf(isMigration: false) ?? DefaultForCommands, nameof(settings.CommandTimeout))
            : (settings.TimeLimitOf(isMigration: true) ?? DefaultForMigrations, nameof(settings.MigrationTimeout));
        (_elapsed, _checkedAt, _wasInterrupted) = (TimeSpan.Zero, Stopwatch.GetTimestamp(), false);
    }

    /// <summary>Called before each statement, because a handler can also loop over short statements.</summary>
    public void ThrowIfExceeded()
    {
        if (IsExceeded()) throw new TimeoutException("The time limit has passed.");
    }

    /// <exception cref="TimeoutException">The limit has stopped a statement. The replica must halt.</exception>
    /// <exception cref="OperationCanceledException">The engine has interrupted a statement. The replica must halt.</exception>
    public void Stop()
    {
        (string? setting, _setting) = (_setting, null);
        if (_wasInterrupted) throw new OperationCanceledException("The SQL was interrupted.");
        if (_elapsed > _limit)
            throw new TimeoutException(
                $"The SQL was stopped after {_limit.TotalSeconds.ToString(CultureInfo.InvariantCulture)} s. A recursive statement may be following a cycle. "
                + $"If it only needs more time, increase {setting}");
    }

    private bool IsExceeded()
    {
        if (_setting is null) return isInterrupted?.Invoke() == true;
        if (settings.IsInterrupted is { } isCanceled) return _wasInterrupted |= isCanceled();
        long now = Stopwatch.GetTimestamp();
        TimeSpan gap = Stopwatch.GetElapsedTime(_checkedAt, now);
        (_elapsed, _checkedAt) = (_elapsed + (gap < MaxGap ? gap : MaxGap), now);
        return _elapsed > _limit;
    }
}
