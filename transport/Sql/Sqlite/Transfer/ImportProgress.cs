using System.Diagnostics;
using Microsoft.Extensions.Logging;

namespace DEngine.Sqlite;

/// <summary>Logs the stages of an import, and its progress within a long stage. Every report is also a point at which the import can be canceled.</summary>
internal sealed partial class ImportProgress(ILogger logger, CancellationToken cancellationToken)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly Stopwatch _sinceLastLine = new();
    private string _stage = "";

    public CancellationToken CancellationToken => cancellationToken;

    public void Begin(string stage)
    {
        _stage = stage;
        _sinceLastLine.Restart();
        LogStage(logger, stage);
        cancellationToken.ThrowIfCancellationRequested();
    }

    public void Report(string position)
    {
        LogIfDue(position);
        cancellationToken.ThrowIfCancellationRequested();
    }

    /// <summary>Reports without throwing, for a callback of SQLite.</summary>
    public void LogIfDue(string position)
    {
        if (_sinceLastLine.Elapsed < Interval) return;
        _sinceLastLine.Restart();
        LogPosition(logger, _stage, position);
    }

    public void Warn(string message) => LogWarning(logger, message);

    public void Complete(long rows, string directory) => LogCompleted(logger, rows, directory);

    [LoggerMessage(1410, LogLevel.Information, "Importing: {Stage}.")]
    private static partial void LogStage(ILogger logger, string stage);

    [LoggerMessage(1411, LogLevel.Information, "Importing: {Stage} ({Position}).")]
    private static partial void LogPosition(ILogger logger, string stage, string position);

    [LoggerMessage(1412, LogLevel.Warning, "{Warning}")]
    private static partial void LogWarning(ILogger logger, string warning);

    [LoggerMessage(1413, LogLevel.Information, "Imported {Rows} rows into {Directory}. The cluster forms once all its voters have started.")]
    private static partial void LogCompleted(ILogger logger, long rows, string directory);
}
