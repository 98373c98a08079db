using DEngine.Core.Log;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Reads;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Search;

/// <summary>
/// One incarnation of a <see cref="RaftNode"/>, in a minimal loop that preserves the order of <see cref="Effects"/>.
/// Writes and snapshot jobs wait for the adversary.
/// </summary>
internal sealed class BareNode : INetwork
{
    public const int SnapshotBytes = 64;

    private readonly BareCluster _cluster;
    private readonly MessageSender _sender;
    private readonly HeldPromises _held = new();
    private readonly Queue<PersistBatch> _writes = new();
    private readonly Queue<(string Name, Action Run)> _jobs = new();
    private (SnapshotId Id, long Bytes) _incoming;
    private LogPosition _applied;
    private ulong _digest;
    private TimeSpan _time;
    private int _diskResumesAt;
    private int _jobsResumeAt;

    public BareNode(BareCluster cluster, NodeId id, BareDisk disk, TimeSpan now)
    {
        (_cluster, Disk, Now) = (cluster, disk, now);
        Image? snapshot = disk.Snapshot;
        _applied = snapshot?.Id.Last ?? LogPosition.Origin;
        var assembly = new LogAssembly(_applied);
        foreach (Entry entry in disk.Entries) assembly.Add(entry);
        RaftLog log = assembly.Complete(out bool isDiscarded);
        if (isDiscarded) disk.Entries.Clear();
        if (disk.HardState.Term < _applied.Term) disk.HardState = new HardState(_applied.Term, NodeId.None);
        SearchPlan plan = cluster.Plan;
        DirectoryStamp directory = disk.BeginIncarnation() with { ProtectsMs = (uint)plan.Options.ElectionTimeoutMin.TotalMilliseconds };
        Raft = new RaftNode(
            id, snapshot?.Members ?? plan.Founders, plan.Options, disk.HardState, log, DeterministicRandom.For(plan.Seed, 1 + (ulong)++cluster.Starts), now,
            snapshot?.Id ?? default, plan.Snapshots, disk.Recovery, directory, plan.Founders, Math.Min(disk.Committed, log.LastIndex));
        Raft.OnStateOpened(isCheckpoint: false, lacksData: snapshot is { LacksData: true });
        _sender = new MessageSender(Raft, this);
        if (snapshot is not null) Restore(snapshot);
    }

    public RaftNode Raft { get; }

    public BareDisk Disk { get; }

    public TimeSpan Now { get; set; }

    public bool IsWriting => _writes.Count > 0;

    /// <summary>The snapshot thread's next job, or null if it has none.</summary>
    public string? NextJob => _jobs.TryPeek(out (string Name, Action) job) ? job.Name : null;

    public bool CanFinishWrite => IsWriting && _cluster.Steps >= _diskResumesAt;

    public bool CanFinishJob => _jobs.Count > 0 && _cluster.Steps >= _jobsResumeAt;

    public void StallDisk(int steps) => _diskResumesAt = _cluster.Steps + steps;

    public void StallJobs(int steps) => _jobsResumeAt = _cluster.Steps + steps;

    public void Send(NodeId target, ReadOnlySpan<byte> frame) => _cluster.Post(this, target, frame);

    /// <summary>Asks the leader for a read index. The request's id is the index that the response must reach.</summary>
    public void AskForRead(long committed) => _sender.Send(Raft.Leader, Raft.NewReadRequest((ulong)committed, ReadConsistency.Linearizable));

    public void OnReadRequest(NodeId from, in ReadIndexRequest request)
    {
        if (Raft.TryEndorsedRead(from, request, out long index)) RaftProperties.OnRead(Raft, index, committedBefore: (long)request.Id);
        else Raft.RequestRead(new ReadBatch(null, from, request.Id), TimeSpan.MaxValue, Now);
    }

    public void FinishWrite()
    {
        PersistBatch batch = _writes.Dequeue();
        Disk.Write(batch, batch.EntryCount);
        Raft.OnPersisted(batch.Ticket, Now);
    }

    public void FinishSnapshotJob() => _jobs.Dequeue().Run();

    /// <summary>Simulates a power failure. Pending writes reach the disk in order, up to this many entries. An empty write counts as one.</summary>
    public void CutPower(int entries)
    {
        for (; entries > 0 && _writes.TryDequeue(out PersistBatch? batch); entries -= Math.Max(1, batch.EntryCount))
            Disk.Write(batch, Math.Min(entries, batch.EntryCount));
    }

    /// <returns>False if nothing new has been applied.</returns>
    public bool BeginSnapshot()
    {
        if (_applied.Index <= Raft.Snapshot.Last.Index) return false;
        var image = new Image(new SnapshotId(_applied, SnapshotBytes, Raft.Id.Value), _digest, _time, Raft.MembershipAt(_applied.Index), Raft.LacksData);
        _cluster.SnapshotContents[image.Id] = image;
        _jobs.Enqueue(($"writes its snapshot of {_applied}", () => Save(image)));
        return true;
    }

    public void EndPass()
    {
        Effects effects = Raft.Effects;
        do
        {
            Raft.FinishPass(Now);
            if (!effects.Persist.IsEmpty)
            {
                Raft.SealPersist();
                _writes.Enqueue(effects.Persist);
                effects.Persist = new PersistBatch();
            }

            foreach (SnapshotRequest request in effects.Snapshots) Submit(request);
            effects.Snapshots.Clear();
            _sender.Send(effects.Outbox);
            effects.Outbox.Clear();
            _held.Add(Raft.LastTicket, effects.AfterPersist);
            for (; _held.Due(Raft.DurableTicket) is { } due; _held.OnSent()) _sender.Send(due);
            if (effects.Events.Find(static happened => happened is RejectedMessage) is { } rejected)
                throw new PropertyException($"false accusation: {Raft} reports {rejected}");
            effects.Events.Clear();
            Apply();
            Raft.Compact(_applied.Index);
        }
        while (!effects.Persist.IsEmpty);
    }

    private void Apply()
    {
        while (_applied.Index < Raft.CommitIndex)
        {
            ref readonly Entry entry = ref Raft.Log[_applied.Index + 1];
            (_applied, _digest, _time) = (entry.Position, RaftProperties.Digest(_digest, entry), entry.Stamp.Time);
            _cluster.Properties.OnApplied(Raft, entry, _digest);
        }

        while (Raft.TryTakeRead(out ReadBatch read, out long index))
        {
            if (index >= 0) RaftProperties.OnRead(Raft, index, committedBefore: (long)read.RemoteId);
        }
    }

    private void Submit(SnapshotRequest request)
    {
        switch (request)
        {
            case SnapshotRequest.Read read:
                if (!read.InMemory.IsEmpty) _cluster.SnapshotContents[read.Snapshot] = WitnessImage.Decode(read.Snapshot, read.InMemory.Span);
                _jobs.Enqueue(($"reads its snapshot for {read.Peer}", () => Read(read)));
                break;
            case SnapshotRequest.Store store:
                _jobs.Enqueue(($"stores a part of the snapshot of {store.Snapshot.Last}", () => Store(store)));
                break;
            case SnapshotRequest.Remove remove:
                _jobs.Enqueue(("removes a snapshot", () => Disk.Snapshots.Remove(_cluster.SnapshotContents[remove.Snapshot])));
                break;
        }
    }

    /// <summary>A snapshot becomes durable before the node is notified, and the power may fail in between.</summary>
    private void Save(Image image)
    {
        Disk.Snapshots.Add(image);
        _jobs.Enqueue(("hears that its snapshot is durable", () => OnSaved(image)));
    }

    private void OnSaved(Image image)
    {
        Raft.OnSnapshotSaved(image.Id, Now);
        Disk.Snapshots.RemoveAll(older => older.Id.Last.Index < image.Id.Last.Index);
    }

    private void Read(SnapshotRequest.Read read)
    {
        int count = !read.InMemory.IsEmpty || Disk.Snapshots.Exists(image => image.Id == read.Snapshot) ? read.Length : 0;
        if (Raft.MaySendSnapshot(read, count, Now))
            _sender.Send(read.Peer, new SnapshotChunk(read.Term, read.Snapshot, read.Offset), new(new byte[count].AsSpan()));
    }

    private void Store(SnapshotRequest.Store store)
    {
        if (_incoming.Id != store.Snapshot) _incoming = (store.Snapshot, 0);
        if (store.Offset == _incoming.Bytes) _incoming.Bytes += store.Bytes.Length;
        Raft.OnSnapshotStored(store.Snapshot, _incoming.Bytes, Now);
        if (_incoming.Bytes < store.Snapshot.Bytes) return;

        Image image = _cluster.SnapshotContents[store.Snapshot];
        _incoming = default;
        if (_cluster.Steps < BareCluster.Healed) StallJobs(_cluster.Plan.InstallSteps);
        Disk.Snapshots.Add(image);
        _jobs.Enqueue(($"takes the snapshot of {image.Id.Last} over", () => Install(image)));
    }

    private void Install(Image image)
    {
        LogPosition last = image.Id.Last;
        if (last.Index >= Raft.Log.Base.Index && last.Index < Raft.Log.LastIndex)
            _cluster.Reached |= Raft.Log.Contains(last) ? RareStates.SnapshotEndsInsideLog : RareStates.SnapshotReplacesLongerLog;
        if (!Raft.OnSnapshotReceived(image.Id, image.Members, Now, image.LacksData)) return;
        if (image.LacksData) _cluster.Reached |= RareStates.WitnessTakesSnapshot;
        _cluster.Properties.OnRestored(Raft, _applied, image);
        Restore(image);
    }

    private void Restore(Image image)
    {
        (_applied, _digest, _time) = (image.Id.Last, image.Digest, image.Time);
        Raft.OnStateRestored(_applied, _time, date: null, Now);
    }
}
