using System.Collections.Concurrent;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Schema;
using DEngine.Core.Archive;
using DEngine.Core.Identity;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Runtime.EventLoop;
using DEngine.Storage.Archive;
using Microsoft.Extensions.Logging;

namespace DEngine.Archive;

/// <summary>Connects a node's event loop to its <see cref="Archiver"/>, and reports the archive's status in the log and to health checks.</summary>
internal sealed partial class NodeArchive : IDisposable
{
    private const long RepeatMs = 60_000, MergeRepeatMs = 24 * 60 * RepeatMs;

    /// <summary>The number of backup intervals by which the archive must lag to count as late. The threshold is at least a minute.</summary>
    private const int LateIntervals = 6;

    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan FlushPause = TimeSpan.FromMilliseconds(10);

    private readonly uint _node;
    private readonly long _lateSeconds;
    private readonly ILogger _log;
    private readonly Action<Exception> _onFatal;

    /// <summary>The last failure of each type of job, and when it was logged. The next successful job of that type removes the entry.</summary>
    private readonly ConcurrentDictionary<Type, (string Text, long LoggedAtMs)> _failures = new();
    private readonly bool _merges;
    private readonly KeyGuard _guard;
    private NodeLoop? _loop;
    private volatile ArchiveHealth? _health;

    /// <summary>Set when the node begins to stop.</summary>
    private volatile ArchiveManager? _manager;

    private NodeArchive(IArchive archive, DEngineOptions options, ILogger log, Action<Exception> onFatal)
    {
        (_node, _log, _onFatal, _merges) = (options.Cluster.NodeId, log, onFatal, options.Backup.Merge);
        _lateSeconds = Math.Max(60, LateIntervals * options.Backup.IntervalSecs);
        EncryptedArchive files = NodeEncryption.Wrap(archive, options, log);
        _guard = new KeyGuard(files, _node, log);
        Archiver = new Archiver(files, _guard, _node, OnDone);
    }

    public Archiver Archiver { get; }

    /// <summary>The ID of the lineage whose newer state keeps this node from forming a cluster. Null once a running cluster has contacted the node.</summary>
    public string? LeftBehind =>
        _loop?.Counters is { Members.IsInitial: true, Standing: DirectoryStatus.Member, Leader.IsNone: true } ? FormingObstacle?.Lineage : null;

    /// <summary>The reason why a restore would not work as planned, or null if it would.</summary>
    public string? Problem => _health?.FindProblem() ?? (_loop?.Counters.Role == Role.Leader ? _guard.RejectionReason : null);

    /// <summary>The reason why this node cannot list the archive, or null if it can or if it is not the leader.</summary>
    public string? ListingFailure => _loop!.Counters.Role == Role.Leader ? FailureOf(typeof(ArchiveJob.Survey)) : null;

    private FormingObstacle? FormingObstacle { get; init; }

    /// <returns>The archive, or null if the node has none configured.</returns>
    /// <exception cref="ConfigurationException">This application cannot use the archive's location.</exception>
    public static NodeArchive? Open(DEngineOptions options, EngineServices services, FormingObstacle? obstacle, ILogger log, Action<Exception> onFatal) =>
        options.Backup.To is not { } location ? null : new NodeArchive(OpenLocation(location, services), options, log, onFatal) { FormingObstacle = obstacle };

    /// <exception cref="ConfigurationException">This application cannot use the archive's location.</exception>
    public static IArchive OpenLocation(string location, EngineServices services)
    {
        try
        {
            return ArchiveLocation.Open(location, services);
        }
        catch (ArgumentException unusable)
        {
            throw new ConfigurationException([new ConfigurationMistake(
                "start", null, FieldPaths.BackupTo, "a location that cannot be used", $"{ArchiveLocation.Allowed}. {unusable.Message}")]);
        }
    }

    public void Start(NodeLoop loop)
    {
        _loop = loop;
        _health = new ArchiveHealth(loop.Counters, Archiver.Location, _lateSeconds, FailureOf);
        if (!_merges) MergesNothing(_log, _node, Archiver.Location);
        Archiver.Start();
    }

    /// <summary>Gives a node that is about to stop a moment to archive what it has applied, unless another node leads.</summary>
    public async Task FlushAsync()
    {
        using var timeoutSource = new CancellationTokenSource(FlushTimeout);
        (long applied, long failures) = (_loop!.Counters[NodeNumber.AppliedIndex], _loop.Counters[NodeNumber.BackupFailures]);
        try
        {
            while (await _loop.CallAsync(Hurry, timeoutSource.Token).ConfigureAwait(false))
                await Task.Delay(FlushPause, timeoutSource.Token).ConfigureAwait(false);
        }
        catch (Exception ended) when (ended is OperationCanceledException or ObjectDisposedException)
        {
            // The entries stay in the log.
        }

        // A job that failed before the shutdown gets one more attempt.
        bool Hurry(Node node, TimeSpan now)
        {
            ArchiveWriter writer = (_manager = node.Archive!).Writer;
            return writer.Failures == failures && writer.FlushBeforeStop(applied, now);
        }
    }

    /// <summary>Logs a warning if the archive may lack the latest writes. Call it after the event loop has ended.</summary>
    public void WarnOfUnarchivedWrites()
    {
        if (_manager is { UnarchivedIndex: > 0 } manager) LeavesWritesOut(_log, _node, manager.UnarchivedIndex, Archiver.Location, manager.RestorableIndex);
    }

    public void Dispose() => Archiver.Dispose();

    private static string Describe(ArchiveJob job) => job switch
    {
        ArchiveJob.Full => "write a full backup to",
        ArchiveJob.Survey => "list",
        ArchiveJob.Prune => "delete old files from",
        ArchiveJob.Merge => "merge log files in",
        _ => "write to",
    };

    private string? FailureOf(Type kind) => _failures.TryGetValue(kind, out (string Text, long) failure) ? failure.Text : null;

    private void OnDone(ArchiveJob job, Exception? failure)
    {
        // The node must not continue with a state that does not match its own digest.
        if (failure is StateDivergedException) _onFatal(failure);
        if (job.Failure is { } text) OnFailed(job, text);
        else OnSucceeded(job);

        // Ignore a failure, because an event loop that has ended does not need the result.
        _ = _loop!.CallAsync(Return).ContinueWith(static returned => returned.Exception, TaskScheduler.Default);

        bool Return(Node node, TimeSpan now)
        {
            node.Archive!.OnDone(job, now);

            // Trigger a snapshot, which fails in the same way and halts that state machine. The next backup then does not need the state machine's code.
            return failure is CaptureFailedException && node.SaveSnapshot();
        }
    }

    private void OnFailed(ArchiveJob job, string text)
    {
        // Either two leaders tried to merge the same log files, or files are lost, which the next listing reports.
        if (job is ArchiveJob.Merge { IsFileMissing: true }) return;
        if (job is ArchiveJob.Merge { IsFileCorrupted: true })
        {
            Damaged(_log, _node, text.TrimEnd('.'));
            return;
        }

        (long nowMs, long repeatMs) = (Environment.TickCount64, job is ArchiveJob.Merge ? MergeRepeatMs : RepeatMs);
        bool isLogged = _failures.TryGetValue(job.GetType(), out (string Text, long LoggedAtMs) last) && nowMs - last.LoggedAtMs < repeatMs;
        _failures[job.GetType()] = (text, isLogged ? last.LoggedAtMs : nowMs);
        if (isLogged) return;
        if (job is ArchiveJob.Merge) CannotMerge(_log, _node, Archiver.Location, text.TrimEnd('.'));
        else Failed(_log, _node, Describe(job), Archiver.Location, text.TrimEnd('.'));
    }

    private void OnSucceeded(ArchiveJob job)
    {
        if (_failures.TryRemove(job.GetType(), out _) && job is ArchiveJob.Run or ArchiveJob.Survey or ArchiveJob.Merge)
            WorksAgain(_log, _node, Describe(job), Archiver.Location);
        if (job is ArchiveJob.Full full) FullWritten(_log, _node, full.Point.Index, full.Bytes, Archiver.Location, full.History.Id);
        if (job is ArchiveJob.Gap gap) GapRecorded(_log, _node, gap.Previous.Index + 1, gap.Last.Index);
        if (job is ArchiveJob.Survey { RestorableIndex: > 0 } survey && !survey.Histories.Any(listed => listed.RestorableIndex >= survey.RestorableIndex))
            LacksFiles(_log, _node, Archiver.Location, survey.RestorableIndex);
        if (job is ArchiveJob.Prune prune) Pruned(_log, _node, prune.Deleted, Archiver.Location);
    }

    [LoggerMessage(800, LogLevel.Information, "[Node {Node}] A full backup of revision {Revision} ({Bytes} bytes) was written to the "
        + "archive {Location}, lineage {History}")]
    private static partial void FullWritten(ILogger logger, uint node, long revision, long bytes, string location, string history);

    [LoggerMessage(801, LogLevel.Warning, "[Node {Node}] Cannot {Work} the archive {Location}: {Failure}. "
        + "The cluster continues to serve requests, and will retry")]
    private static partial void Failed(ILogger logger, uint node, string work, string location, string failure);

    [LoggerMessage(802, LogLevel.Information, "[Node {Node}] Can {Work} the archive {Location} again")]
    private static partial void WorksAgain(ILogger logger, uint node, string work, string location);

    [LoggerMessage(803, LogLevel.Warning, "[Node {Node}] Revisions {First} to {Last} were removed from the log before they were archived, so the cluster "
        + "cannot be restored to a point inside that range. A new full backup will be written. See docs/operating/archive.md")]
    private static partial void GapRecorded(ILogger logger, uint node, long first, long last);

    [LoggerMessage(804, LogLevel.Information, "[Node {Node}] Deleted {Count} files from the archive {Location} that no restore "
        + "point within backup.keep_days needs")]
    private static partial void Pruned(ILogger logger, uint node, long count, string location);

    [LoggerMessage(860, LogLevel.Warning, "[Node {Node}] Cannot merge log files in the archive {Location}: {Failure}. The archive remains complete, but its "
        + "many small files are slow to restore. Grant the nodes read and delete permissions on the archive, or set backup.merge = false")]
    private static partial void CannotMerge(ILogger logger, uint node, string location, string failure);

    [LoggerMessage(863, LogLevel.Error, "[Node {Node}] {Damage}. A new full backup will be written, so that later revisions can be restored")]
    private static partial void Damaged(ILogger logger, uint node, string damage);

    [LoggerMessage(861, LogLevel.Information, "[Node {Node}] backup.merge is false, so the archive {Location} keeps its small log files unmerged")]
    private static partial void MergesNothing(ILogger logger, uint node, string location);

    [LoggerMessage(862, LogLevel.Warning, "[Node {Node}] This node is stopping at revision {Revision} with no other leader to take over, and the archive "
        + "{Location} is only known to reach revision {Archived}, so it may lack the latest writes. "
        + "Before you discard the data directories, start the cluster and run 'dengine backup now', or check 'dengine backup list'")]
    private static partial void LeavesWritesOut(ILogger logger, uint node, long revision, string location, long archived);

    [LoggerMessage(806, LogLevel.Warning, "[Node {Node}] The archive {Location} can no longer restore revision {Revision}. "
        + "Files were deleted, a network share is not mounted, or the nodes do not use the same archive location. A new full backup will be written")]
    private static partial void LacksFiles(ILogger logger, uint node, string location, long revision);
}
