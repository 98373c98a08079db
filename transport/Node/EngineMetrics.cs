using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using DEngine.Core.EventLoop;
using DEngine.Core.Identity;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Named;
using DEngine.Events;
using DEngine.Network;
using DEngine.Network.Limits;
using DEngine.Network.Requests;
using DEngine.Protocol.Messages;
using DEngine.Runtime.EventLoop;
using DEngine.Store;

namespace DEngine;

/// <summary>
/// Provides the current metrics of a running node. The meter named <see cref="MeterName"/> also publishes them, tagged with the node ID. All members are
/// thread-safe.
/// </summary>
public sealed class EngineMetrics : IDisposable
{
    /// <summary>The name of the <c>System.Diagnostics.Metrics</c> meter that publishes the node's metrics.</summary>
    public const string MeterName = "DEngine";

    /// <summary>Selects the low 48 bits of the digest, which a double can represent exactly.</summary>
    private const ulong DigestShownMask = (1UL << 48) - 1;

    /// <summary>The bucket boundaries of a histogram of durations, in seconds.</summary>
    internal static readonly double[] SecondsBounds = RequestSeries.SecondsBounds;

    private readonly Meter _meter;
    private readonly Histogram<double> _syncDurations;
    private readonly long[] _reads = new long[3];
    private readonly ConcurrentDictionary<uint, long> _dialFailures = [];
    private long _stateDifferences;
    private NodeLoop? _loop;
    private Func<long>? _droppedFrames;
    private TcpPort? _port;
    private NodeHandlers? _handlers;
    private long _leaderChanges;
    private long _ledTerm;
    private int _recovery;
    private long _syncCount;
    private long _syncTicks;
    private bool _isMajorityLost;
    private long _lossesAccepted;
    private long _repairs;
    private long _scrubbedBytes;
    private long _scrubPasses;
    private long _scrubRepairs;
    private long _scrubCorruptions;
    private bool _wasCorrupted;
    private bool _isStorageFull;

    internal EngineMetrics(uint node)
    {
        NodeId = node;
        _meter = new Meter(MeterName, null, [new KeyValuePair<string, object?>("node_id", node)]);
        foreach (NodeNumber number in NodeNumber.All)
        {
            if (number.CounterScale is { } scale) _ = _meter.CreateObservableCounter(number.Metric, () => Of(number) * scale, number.Unit, number.Help);
            else _ = _meter.CreateObservableGauge(number.Metric, () => Of(number), number.Unit, number.Help);
        }

        _ = _meter.CreateObservableGauge("dengine_is_leader", () => IsLeader ? 1 : 0, null, "1 while this node is the leader");
        _ = _meter.CreateObservableGauge(
            "dengine_state_digest", () => (long)(Digest & DigestShownMask), null, "Low 48 bits of the digest of the applied state");
        _ = _meter.CreateObservableCounter(
            "dengine_state_differences_total", () => StateDifferences, null, "Times this node's state was found to differ from another node's");
        _ = _meter.CreateObservableGauge("dengine_connections", () => Connections, null, "Open inbound connections from peers and native clients");
        _ = _meter.CreateObservableCounter("dengine_proposals_total", () => Proposals, null, "Writes accepted from clients");
        _ = _meter.CreateObservableCounter("dengine_reads_total", ObserveReads, null, "Reads accepted from the application and from clients");
        _ = _meter.CreateObservableCounter("dengine_requests_total", ObserveRequests, null, "Completed requests, by face (the API used), method and outcome");
        _ = _meter.CreateObservableCounter("dengine_peer_dial_failures_total", ObserveDialFailures, null, "Failed attempts to connect to a member");
        _ = _meter.CreateObservableCounter("dengine_peer_dropped_frames_total", () => DroppedFrames, null, "Frames dropped because a peer was too slow");
        _ = _meter.CreateObservableCounter("dengine_disk_syncs_total", () => DiskSyncs, null, "Fsyncs of the log");
        _ = _meter.CreateObservableGauge(
            "dengine_buffered_entries", () => BufferedEntries, null, "Entries acknowledged by this node but not yet flushed to disk (MemFirst)");
        _ = _meter.CreateObservableGauge("dengine_storage_full", () => IsStorageFull ? 1 : 0, null,
            "1 while the disk has no space for the log; writes are rejected if this node is the leader");
        _ = _meter.CreateObservableGauge("dengine_is_recovering", () => IsRecovering ? 1 : 0, null,
            "1 while this node is missing entries that it acknowledged, and does not count toward the quorum");
        _ = _meter.CreateObservableCounter(
            "dengine_losses_accepted_total", () => LossesAccepted, null, "Times this node continued although acknowledged writes may have been lost");
        _ = _meter.CreateObservableCounter("dengine_log_repairs_total", () => LogRepairs, null,
            "Corruptions in the log and snapshots that were found at startup and repaired by using checksums");
        _ = _meter.CreateObservableGauge(
            "dengine_was_damaged", () => WasDamaged ? 1 : 0, null, "1 if part of the log or of a snapshot was unreadable at startup");
        _ = _meter.CreateObservableCounter("dengine_scrub_bytes_total", () => ScrubbedBytes, "By",
            "Bytes of the log and snapshots that the background scrub has verified against their checksums");
        _ = _meter.CreateObservableCounter(
            "dengine_scrub_passes_total", () => ScrubPasses, null, "Completed scrub passes over the whole log, and over all snapshots");
        _ = _meter.CreateObservableCounter(
            "dengine_scrub_repairs_total", () => ScrubRepairs, null, "Corruptions that were found and repaired while the node was running");
        _ = _meter.CreateObservableCounter("dengine_scrub_damage_total", () => ScrubDamage, null,
            "Log segments, snapshots and pages found corrupted beyond repair by checksum while the node was running");
        _ = _meter.CreateObservableGauge("dengine_loop_inbox_length", () => Inbox.Length, null, "Inputs that are queued for the event loop");
        _ = _meter.CreateObservableCounter("dengine_loop_batches_total", () => Inbox.Batches, null, "Batches of inputs that the event loop has processed");
        _ = _meter.CreateObservableCounter(
            "dengine_loop_lag_seconds_total", () => Inbox.Lag.TotalSeconds, "s", "Total time during which an input was waiting for the event loop");
        _ = _meter.CreateObservableGauge("dengine_client_connections", () => ClientConnections, null, "Open client connections, including HTTP");
        _ = _meter.CreateObservableGauge("dengine_client_connections_max", () => ClientConnectionsMax, null, "Maximum number of client connections");
        _ = _meter.CreateObservableCounter("dengine_connections_beyond_limit_total", () => _port?.BeyondLimit ?? 0, null,
            "Connections that arrived while the client connection limit was reached");
        _ = _meter.CreateObservableCounter(
            "dengine_refused_writes_total", () => _loop?.Counters.RefusedWrites ?? 0, null, "Write attempts that were neither proposed nor forwarded");
        _ = _meter.CreateObservableGauge("dengine_has_leader", () => _loop?.Counters.Leader.IsNone == false ? 1 : 0, null, "1 while this node knows a leader");
        _ = _meter.CreateObservableCounter("dengine_leader_changes_total",
            () => Interlocked.Read(ref _leaderChanges), null, "Terms in which this node has known a leader");
        _ = _meter.CreateObservableGauge("dengine_is_member", () => _loop?.Counters.Standing == DirectoryStatus.Member ? 1 : 0, null,
            "0 if this node was removed, or the cluster does not recognize its data directory");
        _ = _meter.CreateObservableGauge("dengine_is_removed", () => _loop?.Counters.Standing == DirectoryStatus.Removed ? 1 : 0, null,
            "1 if this node was removed, so its view of the cluster is stale");
        _syncDurations = _meter.CreateHistogram(
            "dengine_disk_sync_seconds", "s",
            "Duration of a group commit: write and fsync", tags: null, new InstrumentAdvice<double> { HistogramBucketBoundaries = SecondsBounds });
    }

    /// <summary>Gets the ID of this node.</summary>
    public uint NodeId { get; }

    /// <summary>Gets the node's current Raft term.</summary>
    public long Term => Of(NodeNumber.Term);

    /// <summary>Gets a value indicating whether this node is the leader.</summary>
    public bool IsLeader => _loop?.Counters.Role == Role.Leader;

    /// <summary>Gets the highest committed log index.</summary>
    public long CommitIndex => Of(NodeNumber.CommitIndex);

    /// <summary>Gets the highest log index that this node has applied.</summary>
    public long AppliedIndex => Of(NodeNumber.AppliedIndex);

    /// <summary>
    /// Gets the age, in whole seconds, of the oldest write that cannot yet be restored from the archive (the continuous backup), or null if this node has no
    /// archive.
    /// </summary>
    public TimeSpan? BackupAge => Of(NodeNumber.BackupAgeSeconds) is >= 0 and var seconds ? TimeSpan.FromSeconds(seconds) : null;

    /// <summary>Gets the latest revision that can be restored from the archive (the continuous backup), or 0 if none is known.</summary>
    public long BackupRevision => Of(NodeNumber.BackupRevision);

    internal bool IsWitness => Of(NodeNumber.Witness) != 0;

    /// <summary>Gets the index of the last entry in this node's log.</summary>
    public long LastIndex => Of(NodeNumber.LastIndex);

    /// <summary>Gets the highest log index that is stored on this node's disk.</summary>
    public long DurableIndex => Of(NodeNumber.DurableIndex);

    /// <summary>Gets the first index that is still in the log. Earlier entries have been compacted into a snapshot.</summary>
    public long FirstIndex => Of(NodeNumber.FirstIndex);

    /// <summary>Gets the last log index that the latest snapshot includes, or 0 if there is no snapshot.</summary>
    public long SnapshotIndex => Of(NodeNumber.SnapshotIndex);

    /// <summary>Gets the size of the latest snapshot in bytes, or 0 if there is no snapshot.</summary>
    public long SnapshotBytes => Of(NodeNumber.SnapshotBytes);

    /// <summary>Gets a hash of everything that this node has applied. It is equal on all nodes that have the same applied index.</summary>
    public ulong Digest => _loop?.Counters.Digest ?? 0;

    /// <summary>Gets the highest log index up to which a majority of the voters is known to have identical state, or 0 if there is none yet.</summary>
    public long ConfirmedDigestIndex => Of(NodeNumber.ConfirmedDigestIndex);

    /// <summary>
    /// Gets the log index at which this node's applied data was found to differ from another node's, or 0 if there is no unresolved difference. A majority
    /// resolves a difference by confirming which data is correct.
    /// </summary>
    public long DoubtIndex => Of(NodeNumber.DoubtIndex);

    /// <summary>
    /// Gets the number of the application's state machines that have halted (stopped applying commands after a fault) on this node. For details, call
    /// <see cref="EmbeddedEngine.GetStateMachinesAsync"/>.
    /// </summary>
    public long HaltedStateMachines => Of(NodeNumber.HaltedStateMachines);

    /// <summary>
    /// Gets the number of event handlers that keep failing, hang, or are recorded in the log but no longer registered by the application. Only the leader
    /// reports this. It logs which handlers are affected, and what to do.
    /// </summary>
    public int StuckEventHandlers => _handlers?.StuckEvents.Count() ?? 0;

    /// <summary>Gets the number of times since startup that this node's applied data was found to differ from another node's at the same log index.</summary>
    public long StateDifferences => Interlocked.Read(ref _stateDifferences);

    /// <summary>Gets the number of writes that are pending on this node.</summary>
    public long PendingWrites => Of(NodeNumber.PendingWrites);

    /// <summary>Gets the number of reads that are pending on this node.</summary>
    public long PendingReads => Of(NodeNumber.PendingReads);

    /// <summary>Gets the number of writes accepted from clients since startup.</summary>
    public long Proposals => _loop?.Counters.Proposals ?? 0;

    /// <summary>Gets the number of open inbound connections from peers and from <c>DEngineClient</c> instances.</summary>
    public int Connections => _port?.Connections ?? 0;

    /// <summary>Gets the number of open client connections, including HTTP connections.</summary>
    public int ClientConnections => _port?.ClientConnections ?? 0;

    /// <summary>Gets the current limit of client connections, given the configuration, the open file limit, and the memory that the store leaves.</summary>
    public int ClientConnectionsMax => _port?.ClientConnectionsMax ?? 0;

    /// <summary>The limit of client connections while memory is plentiful.</summary>
    internal int ConfiguredConnectionsMax { get; private set; }

    /// <summary>Gets the number of frames to peers that were dropped since startup because too many were queued.</summary>
    public long DroppedFrames => _droppedFrames?.Invoke() ?? 0;

    /// <summary>Gets the number of fsyncs of the log since startup.</summary>
    public long DiskSyncs => _loop?.DiskSyncs ?? 0;

    /// <summary>
    /// Gets the number of entries that this node has acknowledged but not yet flushed to disk. It is 0 unless the persistence strategy is MemFirst.
    /// </summary>
    public int BufferedEntries => _loop?.BufferedEntries ?? 0;

    /// <summary>Gets a value indicating whether this node's disk has no space for new data. If so, puts are rejected while this node is the leader.</summary>
    public bool IsStorageFull => Volatile.Read(ref _isStorageFull);

    /// <inheritdoc cref="Core.Nodes.Node.RejectsKeys"/>
    internal bool RejectsKeys => _loop is { Counters.RejectsKeys: true };

    /// <summary>
    /// Gets a value indicating whether this node has lost entries that it acknowledged. A recovering node does not vote, lead or count toward the quorum.
    /// </summary>
    public bool IsRecovering => Volatile.Read(ref _recovery) != 0;

    /// <summary>Gets the number of corruptions in the log and snapshots that were found at startup and repaired by using their checksums.</summary>
    public long LogRepairs => Interlocked.Read(ref _repairs);

    /// <summary>Gets a value indicating whether part of the log or of a snapshot was unreadable at startup.</summary>
    public bool WasDamaged => Volatile.Read(ref _wasCorrupted);

    /// <summary>
    /// Gets the number of times since startup that this node continued although acknowledged writes may have been lost. That happens at an operator's request,
    /// or automatically when a majority of the voters has lost only entries that were not yet flushed to disk, and every member has responded again.
    /// </summary>
    public long LossesAccepted => Interlocked.Read(ref _lossesAccepted);

    /// <summary>
    /// Returns the number of reads with the specified consistency level that were accepted from the application and from clients since startup.
    /// </summary>
    public long ReadsOf(ReadConsistency consistency) => Interlocked.Read(ref _reads[(int)consistency]) + Requests.SynchronousGets(consistency);

    /// <summary>Gets the number of bytes of the log and snapshots that the background scrub has verified against their checksums since startup.</summary>
    public long ScrubbedBytes => Interlocked.Read(ref _scrubbedBytes);

    /// <summary>
    /// Gets the number of scrub passes (background checks for disk corruption) over the whole log, and over all snapshots, that have completed since startup.
    /// </summary>
    public long ScrubPasses => Interlocked.Read(ref _scrubPasses);

    /// <summary>Gets the number of corruptions that were found and repaired while the node was running, since startup.</summary>
    public long ScrubRepairs => Interlocked.Read(ref _scrubRepairs);

    /// <summary>
    /// Gets the number of log segments, snapshots and pages (the store's data files) in which the running node has found corruption that checksums cannot
    /// repair, since startup.
    /// </summary>
    public long ScrubDamage => Interlocked.Read(ref _scrubCorruptions);

    /// <summary>Stops publishing this node's metrics through the meter.</summary>
    public void Dispose()
    {
        _meter.Dispose();
        Requests.Dispose();
    }

    internal RequestMeter Requests { get; } = new();

    /// <summary>
    /// The number of failed connection attempts, by member ID. Nodes that are no longer members are omitted, so that no alert reports them as down.
    /// </summary>
    internal IEnumerable<KeyValuePair<uint, long>> DialFailures =>
        _dialFailures.Where(failures => _loop?.Counters.Members.IsMember(new Protocol.Primitives.NodeId(failures.Key)) == true);

    /// <inheritdoc cref="TcpPort.ClientOwners"/>
    internal IEnumerable<(Owner Owner, string Origin)> ClientOwners => _port?.ClientOwners ?? [];

    /// <summary>Whether a majority of the voters was found to be missing acknowledged entries, and no data loss has been accepted since.</summary>
    internal bool IsMajorityLost => Volatile.Read(ref _isMajorityLost);

    internal Meter Meter => _meter;

    internal (long Count, double Seconds) TimedCommits => (Of(NodeNumber.TimedCommits), Of(NodeNumber.TimedCommitMicroseconds) / 1e6);

    internal (long Count, double Seconds) TimedSyncs => (Interlocked.Read(ref _syncCount), TimeSpan.FromTicks(Interlocked.Read(ref _syncTicks)).TotalSeconds);

    private InboxLoad Inbox => _loop?.InboxLoad ?? default;

    internal void CountSync(TimeSpan duration)
    {
        Interlocked.Increment(ref _syncCount);
        Interlocked.Add(ref _syncTicks, duration.Ticks);
    }

    internal void Attach(NodeLoop loop, Func<long> droppedFrames, TcpPort port, int connectionsMax)
    {
        _droppedFrames = droppedFrames;
        _port = port;
        ConfiguredConnectionsMax = connectionsMax;

        // Initialize the flag here, because the recovery event arrives with the loop's first pass, which may be after startup has returned. A node on a stale
        // copy of its data directory gets no such event, because it waits to be replaced.
        Volatile.Write(ref _recovery, loop.Counters.Recovery is RecoveryReason.None or RecoveryReason.Superseded ? 0 : 1);
        Volatile.Write(ref _loop, loop);
    }

    internal void ObserveWatches(Func<long> count) => _meter.CreateObservableGauge("dengine_store_watches", count, null, "Open watches on this node");

    internal void ObserveFirstStart(Func<bool> hasLeftStateBehind) => _meter.CreateObservableGauge(
        "dengine_backup_left_behind", () => hasLeftStateBehind() ? 1 : 0, null,
        "1 while this node is empty, and forms no new cluster because its archive contains data");

    internal void ObserveMachines(IReadOnlyList<NamedStateMachine> machines) => _meter.CreateObservableGauge(
        "dengine_state_machine_bytes",
        () => machines.Select(static machine => new Measurement<long>(machine.Bytes, new KeyValuePair<string, object?>("machine", machine.Name))),
        "By", "Size of a state machine, including its timers and stored events, as of the last snapshot or replica comparison");

    internal void ObserveHandlers(NodeHandlers handlers)
    {
        _handlers = handlers;
        _ = _meter.CreateObservableGauge(
            "dengine_stuck_event_handlers", () => StuckEventHandlers, null,
            "On the leader, event handlers that keep failing, hang, or are not registered in the application");
        ServiceInstruments.AddTo(_meter, handlers);
    }

    /// <summary>The read counters, indexed by consistency level. The node's request service increments them.</summary>
    internal long[] ReadCounts => _reads;

    internal void OnDialFailed(uint member) => _dialFailures.AddOrUpdate(member, 1, static (_, count) => count + 1);

    internal void OnOpened(in LogRecovery found)
    {
        Volatile.Write(ref _wasCorrupted, found.Damage.Length > 0);
        Interlocked.Exchange(ref _repairs, found.Repairs);
    }

    internal void OnEvent(NodeEvent happened)
    {
        switch (happened)
        {
            case RecoveryEvent { Stage: not RecoveryStage.MembersMissing and var stage }:
                Volatile.Write(ref _isMajorityLost, stage is RecoveryStage.MajorityLost or RecoveryStage.HeldByLearner);
                Volatile.Write(ref _recovery, stage is RecoveryStage.Ended or RecoveryStage.Filled ? 0 : 1);
                if (stage is RecoveryStage.LossAccepted or RecoveryStage.LossOrdered) Interlocked.Increment(ref _lossesAccepted);
                break;
            case RoleChange { Leader.IsNone: false, Term: var term } when term != _ledTerm:
                _ledTerm = term;
                Interlocked.Increment(ref _leaderChanges);
                break;
            case StateDiffers:
                Interlocked.Increment(ref _stateDifferences);
                break;
            case LogSpaceChange { IsFull: var isFull }:
                Volatile.Write(ref _isStorageFull, isFull);
                break;
            case SnapshotResult.Damaged or PagesCorrupted { Corruption: not null }:
                Interlocked.Increment(ref _scrubCorruptions);
                break;
            case PageRewritten:
                Interlocked.Increment(ref _scrubRepairs);
                break;
        }
    }

    internal void OnScrubbed(in ScrubStep step)
    {
        Interlocked.Add(ref _scrubbedBytes, step.Bytes);
        if (step.EndsPass) Interlocked.Increment(ref _scrubPasses);
        if (step.Repaired.Length > 0) Interlocked.Increment(ref _scrubRepairs);
        if (step.Damage.Length > 0) Interlocked.Increment(ref _scrubCorruptions);
    }

    /// <summary>Records the duration of a disk sync. This runs the application's metric listeners, and ignores any exception that they throw.</summary>
    internal void RecordSync(TimeSpan duration)
    {
        try
        {
            _syncDurations.Record(duration.TotalSeconds);
        }
#pragma warning disable CA1031 // An exception loses only this measurement.
        catch (Exception)
#pragma warning restore CA1031
        {
            // Ignore the exception, as for a logger that throws. Any way of reporting it could fail in the same way.
        }
    }

    private long Of(NodeNumber number) => _loop?.Counters[number] ?? 0;

    private IEnumerable<Measurement<long>> ObserveRequests() =>
        from series in Requests.Series
        where series.Method.Kind != MethodKind.Probe
        group series by (series.Method, series.Outcome) into alike
        select new Measurement<long>(
            alike.Sum(static series => series.Count),
            new("face", RequestSummary.NameOf(alike.Key.Method.FrontEnd)),
            new("method", alike.Key.Method.Name), new("outcome", RequestSummary.NameOf(alike.Key.Outcome)));

    private IEnumerable<Measurement<long>> ObserveDialFailures() =>
        DialFailures.Select(static failures => new Measurement<long>(failures.Value, new KeyValuePair<string, object?>("member", failures.Key)));

    private IEnumerable<Measurement<long>> ObserveReads()
    {
        yield return new Measurement<long>(ReadsOf(ReadConsistency.Linearizable), new KeyValuePair<string, object?>("consistency", "linearizable"));
        yield return new Measurement<long>(ReadsOf(ReadConsistency.Lease), new KeyValuePair<string, object?>("consistency", "lease"));
        yield return new Measurement<long>(ReadsOf(ReadConsistency.Eventual), new KeyValuePair<string, object?>("consistency", "eventual"));
    }
}
