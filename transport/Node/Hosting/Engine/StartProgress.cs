using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>How far the start of a node is, for health checks and the log. Any thread.</summary>
internal sealed partial class StartProgress
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(5);

    private readonly long _begun = Stopwatch.GetTimestamp();
    private long _applied;
    private long _entries;

    /// <summary>The reason why the node is not ready.</summary>
    public string Reason => $"this node is still starting: {Stage}";

    private string Stage
    {
        get
        {
            double seconds = Stopwatch.GetElapsedTime(_begun).TotalSeconds;
            return Volatile.Read(ref _entries) is > 0 and var entries
                ? string.Create(CultureInfo.InvariantCulture, $"it has applied {Volatile.Read(ref _applied):N0} of {entries:N0} entries after {seconds:0} s")
                : string.Create(CultureInfo.InvariantCulture, $"it is reading its snapshot and log after {seconds:0} s");
        }
    }

    public void OnApplying(long applied, long entries)
    {
        Volatile.Write(ref _applied, applied);
        Volatile.Write(ref _entries, entries);
    }

    /// <summary>Logs the progress every few seconds, until the result is disposed of.</summary>
    public IDisposable LogTo(ILoggerFactory loggers, uint node) =>
        new Timer(_ => StillStarting(new ForgivingLoggers(loggers).CreateLogger(EngineLog.EngineCategory), node, Stage), null, LogInterval, LogInterval);

    [LoggerMessage(490, LogLevel.Information, "[Node {Node}] Still starting: {Stage}")]
    private static partial void StillStarting(ILogger logger, uint node, string stage);
}
