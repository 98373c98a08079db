using System.Diagnostics;
using System.Globalization;
using DEngine.Core.Recovery;
using DEngine.Engine.Texts;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>Tracks the progress of a node's startup, for health checks and the log. Thread-safe.</summary>
internal sealed partial class StartupProgress
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(5);

    private readonly long _begun = Stopwatch.GetTimestamp();
    private readonly Lock _gate = new();
    private (StartStage Stage, long Done, long Total) _now;

    /// <summary>The token that cancels the startup.</summary>
    public CancellationToken CancellationToken { get; set; }

    /// <summary>The reason why the node is not ready.</summary>
    public string Reason => $"this node is still starting: {Stage}";

    private string Stage
    {
        get
        {
            double seconds = Stopwatch.GetElapsedTime(_begun).TotalSeconds;
            lock (_gate)
                return string.Create(CultureInfo.InvariantCulture, $"{StageText.DescribeStartup(_now.Stage, _now.Done, _now.Total)} after {seconds:0} s");
        }
    }

    public void Report(StartStage stage, long done, long total)
    {
        lock (_gate) _now = (stage, done, total);
    }

    /// <summary>Reports progress from the startup thread, at a point where the startup can be canceled.</summary>
    /// <exception cref="OperationCanceledException">The startup has been canceled.</exception>
    public void ReportOrThrowIfCanceled(StartStage stage, long done, long total)
    {
        CancellationToken.ThrowIfCancellationRequested();
        Report(stage, done, total);
    }

    public void OnApplying(long applied, long entries) => ReportOrThrowIfCanceled(StartStage.AppliesLog, applied, entries);

    /// <summary>Logs the progress every few seconds, until the result is disposed of.</summary>
    public IDisposable LogTo(ILoggerFactory loggers, uint node) =>
        new Timer(_ => StillStarting(new SafeLoggerFactory(loggers).CreateLogger(EngineLog.EngineCategory), node, Stage), null, LogInterval, LogInterval);

    [LoggerMessage(490, LogLevel.Information, "[Node {Node}] Still starting: {Stage}")]
    private static partial void StillStarting(ILogger logger, uint node, string stage);
}
