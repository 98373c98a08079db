using System.Collections.Concurrent;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Schema;
using DEngine.Core.Archive;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Identity;
using DEngine.Runtime.EventLoop;
using DEngine.Storage.Archive;
using Microsoft.Extensions.Logging;

namespace DEngine.Archive;

/// <summary>Connects a node's loop with its <see cref="Archiver"/>, and tells people how the archive is doing: in the log, and for health checks.</summary>
internal sealed partial class NodeArchive : IDisposable
{
    private const long RepeatMs = 60_000;

    /// <summary>The archive is late when it is so many intervals behind, and a minute at least.</summary>
    private const int LateIntervals = 6;

    private static readonly TimeSpan FlushPatience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan FlushPause = TimeSpan.FromMilliseconds(10);

    private readonly uint _node;
    private readonly long _lateSeconds;
    private readonly ILogger _log;
    private readonly Action<Exception> _onFatal;

    /// <summary>By the kind of job: its last failure, and when that was logged. The next success of that kind removes it.</summary>
    private readonly ConcurrentDictionary<Type, (string Text, long LoggedAtMs)> _failures = new();
    private NodeLoop? _loop;

    private NodeArchive(IArchive archive, DEngineOptions options, ILogger log, Action<Exception> onFatal)
    {
        (_node, _log, _onFatal) = (options.Cluster.NodeId, log, onFatal);
        _lateSeconds = Math.Max(60, LateIntervals * options.Backup.IntervalSecs);
        Archiver = new Archiver(archive, _node, OnDone);
    }

    public Archiver Archiver { get; }

    /// <summary>Why the last restorable point is too old; null: it is not.</summary>
    public string? Problem => _loop?.Counters[NodeNumber.BackupAgeSeconds] is { } age && age > _lateSeconds
        ? $"The writes of the last {age} s cannot be restored from the archive {Archiver.Location}. {Cause}"
        : null;

    private bool IsFailing => _failures.Keys.Any(static kind => kind != typeof(ArchiveJob.Prune));

    private bool NeedsUpgrade => _loop!.Counters.Members is { IsInitial: false } members && members.Level < FeatureLevel.Fourth;

    private string Cause => NeedsUpgrade ? "The archive needs feature level 0.4: run 'dengine upgrade'."
        : _loop!.Counters.Role != Role.Leader ? "The leader writes it: see that node's log, and that it has backup.to."
        : _failures.Values.Select(static failure => failure.Text).FirstOrDefault() ?? "It is slow, or a full backup is still being written.";

    /// <returns>Null: the node has no archive.</returns>
    /// <exception cref="ConfigurationException">This program cannot use the place.</exception>
    public static NodeArchive? Open(DEngineOptions options, EngineServices services, ILogger log, Action<Exception> onFatal)
    {
        try
        {
            return options.Backup.To is { } location ? new NodeArchive(ArchiveLocation.Open(location, services), options, log, onFatal) : null;
        }
        catch (ArgumentException unusable)
        {
            throw new ConfigurationException([new ConfigurationMistake("start", null, FieldPaths.BackupTo, "a place that cannot be used", $"{ArchiveLocation.Allowed}. {unusable.Message}")]);
        }
    }

    public void Start(NodeLoop loop)
    {
        _loop = loop;
        if (NeedsUpgrade) WaitsForUpgrade(_log, _node, Archiver.Location);
        Archiver.Start();
    }

    /// <summary>Gives a leader that is about to stop a moment to archive what it has applied. Otherwise that waits for the next leader.</summary>
    public async Task FlushAsync()
    {
        using var patience = new CancellationTokenSource(FlushPatience);
        long applied = _loop!.Counters[NodeNumber.AppliedIndex];
        try
        {
            while (!IsFailing && await _loop.CallAsync((node, now) => node.Archive!.Writer.Hurry(applied, now), patience.Token).ConfigureAwait(false))
                await Task.Delay(FlushPause, patience.Token).ConfigureAwait(false);
        }
        catch (Exception ended) when (ended is OperationCanceledException or ObjectDisposedException)
        {
            // The entries stay in the log.
        }
    }

    public void Dispose() => Archiver.Dispose();

    private static string Describe(ArchiveJob job) => job switch
    {
        ArchiveJob.Full => "write a full backup to",
        ArchiveJob.Survey => "list",
        ArchiveJob.Prune => "delete old files from",
        _ => "write to",
    };

    private void OnDone(ArchiveJob job, Exception? failure)
    {
        // A state that is not what its own digest says is nothing to go on with.
        if (failure is StateDivergedException) _onFatal(failure);
        if (job.Failure is { } text) OnFailed(job, text);
        else OnSucceeded(job);

        // A loop that has ended needs no answer.
        _ = _loop!.CallAsync(Return).ContinueWith(static returned => returned.Exception, TaskScheduler.Default);

        bool Return(Node node, TimeSpan now)
        {
            node.Archive!.OnDone(job, now);

            // The node's own snapshot fails likewise, and halts that state machine. The next backup then does without its code.
            return failure is CaptureFailedException && node.SaveSnapshot();
        }
    }

    private void OnFailed(ArchiveJob job, string text)
    {
        long nowMs = Environment.TickCount64;
        bool isLogged = _failures.TryGetValue(job.GetType(), out (string Text, long LoggedAtMs) last) && nowMs - last.LoggedAtMs < RepeatMs;
        _failures[job.GetType()] = (text, isLogged ? last.LoggedAtMs : nowMs);
        if (!isLogged) Failed(_log, _node, Describe(job), Archiver.Location, text.TrimEnd('.'));
    }

    private void OnSucceeded(ArchiveJob job)
    {
        if (_failures.TryRemove(job.GetType(), out _) && job is ArchiveJob.Run or ArchiveJob.Survey) WorksAgain(_log, _node, Describe(job), Archiver.Location);
        if (job is ArchiveJob.Full full) FullWritten(_log, _node, full.Point.Index, full.Bytes, Archiver.Location, full.History.Id);
        if (job is ArchiveJob.Gap gap) GapRecorded(_log, _node, gap.Previous.Index + 1, gap.Last.Index);
        if (job is ArchiveJob.Survey { RestorableIndex: > 0 } survey && !survey.Histories.Any(listed => listed.RestorableIndex >= survey.RestorableIndex))
            LacksFiles(_log, _node, Archiver.Location, survey.RestorableIndex);
        if (job is ArchiveJob.Prune prune) Pruned(_log, _node, prune.Deleted, Archiver.Location);
    }

    [LoggerMessage(800, LogLevel.Information, "[Node {Node}] A full backup of revision {Revision} ({Bytes} bytes) is in the archive {Location}, history {History}")]
    private static partial void FullWritten(ILogger logger, uint node, long revision, long bytes, string location, string history);

    [LoggerMessage(801, LogLevel.Warning, "[Node {Node}] Cannot {Work} the archive {Location}: {Failure}. The cluster serves on, and tries again")]
    private static partial void Failed(ILogger logger, uint node, string work, string location, string failure);

    [LoggerMessage(802, LogLevel.Information, "[Node {Node}] Can {Work} the archive {Location} again")]
    private static partial void WorksAgain(ILogger logger, uint node, string work, string location);

    [LoggerMessage(803, LogLevel.Warning, "[Node {Node}] Revisions {First} to {Last} left the log before the archive took them, so they cannot be restored one by one. "
        + "A new full backup follows. See docs/operating/archive.md")]
    private static partial void GapRecorded(ILogger logger, uint node, long first, long last);

    [LoggerMessage(804, LogLevel.Information, "[Node {Node}] Deleted {Count} files from the archive {Location} that no point within backup.keep_days needs")]
    private static partial void Pruned(ILogger logger, uint node, long count, string location);

    [LoggerMessage(806, LogLevel.Warning, "[Node {Node}] The archive {Location} can no longer restore revision {Revision}. Files have been deleted, a share is not "
        + "mounted, or the nodes do not have the same place. A new full backup follows")]
    private static partial void LacksFiles(ILogger logger, uint node, string location, long revision);

    [LoggerMessage(805, LogLevel.Warning, "[Node {Node}] Nothing is written to the archive {Location} until the cluster is at feature level 0.4. "
        + "Update every node, then run 'dengine upgrade'")]
    private static partial void WaitsForUpgrade(ILogger logger, uint node, string location);
}
